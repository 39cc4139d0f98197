//! A command of WASI 0.2. It connects to the address in its argument.

fn main() -> std::io::Result<()> {
    std::net::TcpStream::connect(std::env::args().nth(1).unwrap_or_default()).map(drop)
}
