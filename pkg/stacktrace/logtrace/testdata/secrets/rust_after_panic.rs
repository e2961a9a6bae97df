// Run with RUST_BACKTRACE=1. After the panic, a destructor logs a map with {:#?}.
use std::collections::BTreeMap;
struct Pending(BTreeMap<u32, u64>);
impl Drop for Pending {
    fn drop(&mut self) { eprintln!("unsent payments (order: card): {:#?}", self.0); }
}
fn main() {
    let _pending = Pending(BTreeMap::from([(1001, 4111111111111111), (1002, 5500005555555559)]));
    std::thread::sleep(std::time::Duration::from_secs(2));
    panic!("MKrustmsg");
}
