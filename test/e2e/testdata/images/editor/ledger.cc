#include <chrono>
#include <string>
#include <thread>
#include <vector>
struct Account { long balance; };
struct Booking { std::string text; long cents; Account *account; };
__attribute__((noinline)) void book(const Booking &b) {
  b.account->balance += b.cents;
}
int main() {
  std::vector<std::thread> threads;
  for (int i = 0; i < 3; i++) threads.emplace_back([] { std::this_thread::sleep_for(std::chrono::hours(1)); });
  threads.emplace_back([] { book({"rent", 95000, nullptr}); });
  for (auto &t : threads) t.join();
}
