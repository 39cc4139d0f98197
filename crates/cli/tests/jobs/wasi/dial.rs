//! A WASI 0.2 command that connects to the address given as its argument.

fn main() -> std::io::Result<()> {
    std::net::TcpStream::connect(std::env::args().nth(1).unwrap_or_default()).map(drop)
}
