// Crashes like test/crash/crasher. It uses no library, so that the program and its core are small.

struct order { int total; };

int checkout(struct order *order) { return order->total; }

int main(void) { return checkout(0); }

__asm__(".globl _start; .type _start, @function\n"
	"_start: .cfi_startproc; .cfi_undefined rip; call main; hlt; .cfi_endproc; .size _start, . - _start");
