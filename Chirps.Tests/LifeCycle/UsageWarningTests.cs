using System.Transactions;
using Chirps.Hosting;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.LifeCycle;

public sealed class UsageWarningTests : LifeCycleSuite
{
    private readonly RecordingLogger _log = new();

    [Fact]
    [Expects(LogEvent.OptionIgnored)]
    public async Task An_option_that_cannot_apply_causes_one_warning()
    {
        var options = new SubscribeOptions { Retry = new RetryOptions(), OnMissed = static _ => { } };
        var app = await StartAsync("a", services => Logged(services).AddResponder<string, string, Script>("stock", options).AddSubscriber<string, Script>("prices", options));

        app.Mesh.SubscribeMatching<string>("prices.*", app.Script.HandleAsync, options).Dispose();
        app.Mesh.SubscribeMatching<string>("prices.*", app.Script.HandleAsync, options).Dispose();

        string[] expected =
        [
            "SubscribeOptions.Retry has no effect on the responder of stock",
            "SubscribeOptions.OnMissed has no effect on the responder of stock",
            "SubscribeOptions.Retry has no effect on the pattern subscriber of prices.*",
        ];
        Assert.Equal(expected, Warnings("has no effect"));
    }

    [Fact]
    [Expects(LogEvent.EmitToConsumedName)]
    public async Task Emitting_to_a_consumed_channel_warns_once_unless_the_topic_has_a_subscriber()
    {
        var app = await StartAsync("a", services => Logged(services)
            .AddConsumer<string, Script>("orders", "billing").AddConsumer<string, Script>("both", "billing").AddSubscriber<string, Script>("both"));

        foreach (var topic in new[] { "both", "neither", "orders", "orders" })
        {
            await app.Mesh.EmitAsync("tea", MessageProfile.Control, topic);
        }

        await app.Script.FinishedAsync("tea");
        Assert.Contains("topic orders", Assert.Single(Warnings("EmitAsync found")), StringComparison.Ordinal);
    }

    [Fact]
    [Expects(LogEvent.PublishToSubscribedName)]
    public async Task Publishing_to_a_subscribed_topic_warns_once_unless_the_channel_has_a_reader()
    {
        var app = await StartAsync("a", services => Logged(services).AddSubscriber<string, Script>("prices").AddSubscriber<string, Script>("both"));
        var reader = await StartAsync("b", static services => services.AddConsumer<string, Script>("both", "billing"));
        await reader.Mesh.PublishAsync("both", "first");
        await reader.Script.FinishedAsync("first");
        string[] channels = ["both", "neither", "prices", "prices"];

        await MeshFixture.Eventually("the node warns", async () =>
        {
            foreach (var channel in channels)
            {
                await app.Mesh.PublishAsync(channel, "tea");
            }

            return Warnings("PublishAsync stored").Length > 0;
        });

        Assert.Contains("channel prices", Assert.Single(Warnings("PublishAsync stored")), StringComparison.Ordinal);
    }

    [Fact]
    [Expects(LogEvent.PublishedOutsideScope)]
    public async Task Publishing_inside_a_scope_that_cannot_undo_it_warns_once()
    {
        var app = await StartAsync("a", services => Logged(services));
        await app.Mesh.PublishAsync("outside", "tea");
        using var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled);

        await app.Mesh.PublishAsync("orders", "tea");
        await app.Mesh.PublishAsync("orders", "milk");

        Assert.Contains("channel orders", Assert.Single(Warnings("TransactionScope")), StringComparison.Ordinal);
    }

    private IServiceCollection Logged(IServiceCollection services) => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(_log));

    private string[] Warnings(string part) => [.. _log.At(LogLevel.Warning).Where(line => line.Contains(part, StringComparison.Ordinal))];
}
