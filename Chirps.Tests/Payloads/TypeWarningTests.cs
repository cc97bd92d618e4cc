using System.Threading.Channels;
using Chirps.Hosting;
using Chirps.Tests.Fakes;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Payloads;

public sealed class TypeWarningTests : IAsyncLifetime
{
    private const string Renamed = """{"customer":"a","sum":5}""";

    private readonly MeshHosts _hosts = new();
    private readonly RecordingLogger _log = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory]
    [InlineData(Renamed, "missing", "'amount'")]
    [InlineData("""{"customer":"a","amount":5,"note":""}""", "dropped", "'note'")]
    [InlineData("null", "null", "is null")]
    public async Task Messages_that_do_not_fit_are_delivered_and_counted_with_one_warning(string json, string reason, string named)
    {
        var mesh = await StartAsync();
        var arrived = Channel.CreateUnbounded<Payment>();
        await using var subscriber = mesh.Subscribe<Payment>("payments", (one, _, stop) => arrived.Writer.WriteAsync(one, stop));

        await mesh.SendToAsync(mesh.Self.Id, json, MessageProfile.Control, "payments");
        await mesh.SendToAsync(mesh.Self.Id, json, MessageProfile.Control, "payments");
        await MeshFixture.Eventually("both arrive", () => arrived.Reader.Count == 2);

        Assert.Contains(named, Assert.Single(_log.At(LogLevel.Warning)), StringComparison.Ordinal);
        Assert.Contains($"chirps_message_mismatches_total{{reason=\"{reason}\"}} 2\n", ((Mesh)mesh).Node.Metrics.ToPrometheusText(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"invoice":1}""", false)]
    [InlineData(Renamed, true)]
    [InlineData("null", true)]
    public async Task A_message_of_another_type_or_a_mismatch_with_strict_types_becomes_a_dead_letter(string json, bool isStrict)
    {
        var mesh = await StartAsync(isStrict);
        var outcome = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var consumer = mesh.Consume<Payment>("payments", "group", (_, _, _) => Finish("handled"));
        await using var dead = mesh.Consume<string>("payments.dead", "group", (letter, _, _) => Finish(letter));

        await mesh.PublishAsync("payments", json);

        Assert.Equal(json, await outcome.Task.WaitAsync(MeshFixture.WaitTimeout));
        Assert.Matches("chirps_handler_failures_total{reason=\"unreadable\"} [1-9]", ((Mesh)mesh).Node.Metrics.ToPrometheusText());

        ValueTask Finish(string result)
        {
            outcome.TrySetResult(result);
            return default;
        }
    }

    [Fact]
    public async Task Strict_types_apply_to_replies_and_key_values_which_may_be_null()
    {
        var mesh = await StartAsync(isStrict: true);
        await using var responder = mesh.Respond<string, string>("echo", static (text, _, _) => new(text));
        await mesh.SetStateAsync("payment", Renamed);

        var failure = await Assert.ThrowsAsync<MeshRequestException>(() => AskAsync(Renamed));

        Assert.Contains("StrictTypes", failure.Message, StringComparison.Ordinal);
        Assert.Null(await AskAsync("null"));
        await MeshFixture.Eventually("the key-value is visible", () => mesh.TryGetState<string>(mesh.Self.Id, "payment", out _));
        Assert.Throws<FormatException>(() => mesh.TryGetState<Payment>(mesh.Self.Id, "payment", out _));

        Task<Payment?> AskAsync(string json) => mesh.RequestAsync<string, Payment?>(mesh.Self.Id, json, "echo", MeshFixture.WaitTimeout);
    }

    [Fact]
    public async Task A_sender_warns_once_of_a_part_that_is_left_out_and_throws_if_it_is_all()
    {
        var mesh = await StartAsync();

        await mesh.SetStateAsync("first", new PartlyHidden());
        await mesh.EmitAsync(new PartlyHidden(), MessageProfile.Control, "second");

        Assert.Matches("PartlyHidden.*_balance", Assert.Single(_log.At(LogLevel.Warning)));
        await Assert.ThrowsAsync<NotSupportedException>(async () => await mesh.PublishAsync("third", new Hidden()));
    }

    [Fact]
    public async Task The_topics_that_get_a_warning_are_limited()
    {
        var warnings = new TypeWarnings(isStrict: false, ((Mesh)await StartAsync()).Node.Counters, _log);

        Enumerable.Range(0, 2 * TypeWarnings.TopicsMax).ToList().ForEach(number => warnings.ReportNull($"topic-{number}", typeof(Payment)));
        warnings.ReportNull("other", typeof(Bid));

        Assert.Equal(TypeWarnings.TopicsMax + 2, _log.At(LogLevel.Warning).Count);
    }

    /// <summary>Starts a node whose mesh logs directly, so that no repeated warning is hidden.</summary>
    private async Task<IMesh> StartAsync(bool isStrict = false)
    {
        var host = await _hosts.StartHostAsync(
            "a",
            services => services.AddSingleton(new LoggerFactory([new SingleLoggerProvider(_log)]).CreateLogger<Mesh>()),
            options => options.Mesh.StrictTypes = isStrict);
        return host.Services.GetRequiredService<IMesh>();
    }
}
