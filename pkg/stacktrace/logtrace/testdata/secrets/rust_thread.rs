// Another thread logs during the backtrace, which Rust writes in pieces that are shorter than a line.
use std::io::Write;
fn main() {
    std::thread::spawn(|| loop {
        std::io::stderr().write_all(b"INFO login token=MKthread\n").unwrap();
        std::thread::sleep(std::time::Duration::from_micros(20));
    });
    panic!("MKmessage");
}
