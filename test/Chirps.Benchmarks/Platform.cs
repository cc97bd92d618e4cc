using System.Runtime.Versioning;

// The benchmarks run on Linux, and System.Net.Quic needs a declared platform.
[assembly: SupportedOSPlatform("linux")]
