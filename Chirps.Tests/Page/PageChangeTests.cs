using Chirps.Hosting.Page;

namespace Chirps.Tests.Page;

/// <summary>Changes that are sent to a page contain only the differences.</summary>
public sealed class PageChangeTests
{
    [Fact]
    public async Task Equal_snapshots_have_no_difference()
    {
        var mesh = new SimulatedMesh(10);
        var samples = new[] { mesh.Sample() };

        Assert.Equal(
            new PageChange(null, null, null, null, null, null, null),
            PageChange.Between(await mesh.TakeSnapshotAsync(samples, default), await mesh.TakeSnapshotAsync(samples, default)));
    }

    [Fact]
    public async Task A_removed_member_is_listed_as_gone()
    {
        var mesh = new SimulatedMesh(3);
        var all = await mesh.TakeSnapshotAsync([], default);

        var change = PageChange.Between(all, all with { Members = [.. all.Members.Take(2)] });

        Assert.Equal(["node-3"], change.Gone!);
        Assert.Equal(["node-1", "node-2"], change.Order!);
        Assert.Null(change.Members);
    }

    [Theory]
    [InlineData("chirps_messages_sent_total", "profile=\"control\"", 12.0)]
    [InlineData("chirps_messages_sent_total", null, 19.0)]
    [InlineData("chirps_messages", null, null)]
    [InlineData("chirps_tls_certificate_expiry_seconds", null, 86400.0)]
    [InlineData("missing", null, null)]
    public void Counters_are_read_from_the_metrics_text(string name, string? label, double? expected)
    {
        const string text = "# TYPE chirps_messages_sent_total counter\nchirps_messages_sent_total{profile=\"control\"} "
            + "12\nchirps_messages_sent_total{profile=\"durable\"} 7\nchirps_tls_certificate_expiry_seconds 86400\n";

        Assert.Equal(expected, new CounterText(text).Sum(name, label));
    }
}
