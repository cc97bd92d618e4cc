using Chirps.Tests.Fakes;
using Chirps.Tests.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.LifeCycle;

/// <summary>A reader that stops does not wait for a lost store. Its log must then explain the messages that come again.</summary>
[Trait("Group", "waits")]
public sealed class LastProgressTests
{
    private const string Name = "orders";

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    [Expects(LogEvent.ServerConnectFailed)]
    public async Task A_reader_that_stops_says_so_if_the_store_lacks_its_progress(bool isGroup, bool isStoreLost)
    {
        await using var hosts = new MeshHosts();
        var (log, handler) = (new RecordingLogger(), new Gate());
        var store = (await hosts.StartHostAsync("a")).Services.GetRequiredService<IMesh>();
        var host = await hosts.StartHostAsync("b", services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(log)));
        var mesh = host.Services.GetRequiredService<IMesh>();
        using var reader = isGroup ? mesh.Consume<int>(Name, "billing", HandleAsync) : mesh.Subscribe<int>(Name, HandleAsync);
        (await (isGroup ? mesh.PublishAsync(Name, 1) : mesh.SendToAsync(mesh.Self.Id, 1, MessageProfile.Durable, Name))).EnsureAccepted();
        await handler.ReachedAsync();
        if (isStoreLost)
        {
            await hosts.KillAsync(store);
        }

        handler.Open();
        await host.StopAsync();

        Assert.Equal(isStoreLost ? 1 : 0, log.At(LogLevel.Information).Count(static text => text.Contains("before the store has confirmed its progress", StringComparison.Ordinal)));

        ValueTask HandleAsync(int value, MeshMessage<int> message, CancellationToken cancellationToken) => new(handler.PassAsync(CancellationToken.None));
    }
}
