using Chirps.Quic;

namespace Chirps.Tests.Quic;

public sealed unsafe class VerifiedChainsTests
{
    private static readonly DateTimeOffset _now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TransportIdentity _peer = new("c", "n");

    private readonly VerifiedChains _chains = new();

    [Fact]
    public void A_verified_chain_is_cached_for_a_limited_time_and_not_beyond_its_expiration()
    {
        var (lasting, ending) = (Key([1]), Key([2]));
        _chains.Add(lasting, _now, _peer, _now.AddDays(1));
        _chains.Add(ending, _now, _peer, _now.AddMinutes(1));

        Assert.True(Has(lasting, _now.AddMinutes(9)));
        Assert.False(Has(lasting, _now + VerifiedChains.Memory));
        Assert.False(Has(lasting, _now.AddSeconds(-1)), "the clock was set back");
        Assert.True(Has(ending, _now.AddSeconds(59)));
        Assert.False(Has(ending, _now.AddMinutes(1)));
    }

    [Fact]
    public void A_cached_chain_is_only_valid_for_the_same_purpose_and_bytes()
    {
        _chains.Add(Key([1], [2]), _now, _peer, _now.AddDays(1));

        Assert.True(Has(Key([1], [2]), _now));
        Assert.False(Has(Key([1, 2]), _now));
        Assert.False(Has(Key([1]), _now));
        Assert.False(_chains.TryGet(KeyOf(peerIsClient: false, [1], [2]), _now, out _, out _));
    }

    [Fact]
    public void The_memory_for_cached_chains_is_bounded()
    {
        Assert.Equal(default, Key(new byte[10_000]));
        _chains.Add(default, _now, _peer, _now.AddDays(1));
        Assert.False(Has(default, _now));
        for (var number = 0; number <= VerifiedChains.Max; number++)
        {
            _chains.Add(Key(BitConverter.GetBytes(number)), _now, _peer, _now.AddDays(1));
        }

        Assert.False(Has(Key(BitConverter.GetBytes(0)), _now));
        Assert.True(Has(Key(BitConverter.GetBytes(VerifiedChains.Max)), _now));
    }

    private static VerifiedChains.ChainKey Key(params byte[][] chain) => KeyOf(peerIsClient: true, chain);

    private static VerifiedChains.ChainKey KeyOf(bool peerIsClient, params byte[][] chain)
    {
        // In the format of the library: each certificate is preceded by its length.
        var bytes = chain.SelectMany(certificate => (byte[])[.. BitConverter.GetBytes(certificate.Length), .. certificate]).ToArray();
        return VerifiedChains.KeyOf(bytes, peerIsClient);
    }

    private bool Has(VerifiedChains.ChainKey key, DateTimeOffset now) => _chains.TryGet(key, now, out _, out _);
}
