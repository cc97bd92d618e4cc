using BenchmarkDotNet.Attributes;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Node.Credentials;
using Chirps.Quic;

namespace Chirps.Benchmarks.Micro;

/// <summary>Signed key-values. Signing and verifying run on the thread of the membership protocol, so together they must stay far below its period.</summary>
public class SignatureBenchmarks
{
    private static readonly MemberId _owner = MemberId.Parse("owner");

    private CertificateSigner _signer = null!;
    private StateSignature _signature;

    [GlobalSetup]
    public void Setup()
    {
        var authority = DevelopmentCertificates.CreateAuthority("bench", TimeSpan.FromDays(1));
        _signer = new CertificateSigner(DevelopmentCertificates.IssueNode(authority, "bench", "owner", TimeSpan.FromDays(1)), "bench", TimeSpan.FromMinutes(30), TimeProvider.System);
        _signature = _signer.Sign("statement"u8);
    }

    [Benchmark]
    public StateSignature Sign() => _signer.Sign("statement"u8);

    [Benchmark]
    public StateVerdict Judge() => _signer.Judge(_owner, _signature.Certificate.Span, "statement"u8, _signature.Value.Span);
}
