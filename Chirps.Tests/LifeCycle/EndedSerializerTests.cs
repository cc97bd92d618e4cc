using System.Buffers;
using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.LifeCycle;

/// <summary>After a failed start, a host disposes of its services without a stop. Orleans' serializer then fails, while the node still reads messages.</summary>
public sealed class EndedSerializerTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_message_that_is_read_after_the_services_have_ended_is_no_dead_letter(bool isConsumer)
    {
        await using var hosts = new MeshHosts();
        using var log = new WarningLog();
        var serializer = new EndingSerializer(() => MeshFixture.Eventually("the failure is logged", () => log.Texts.Any(IsAboutJob)));
        var host = await hosts.StartHostAsync("a", services => services.AddSingleton<ILoggerFactory>(log).AddSingleton<IMeshSerializer>(serializer).AddSingleton(_ => serializer));
        var mesh = host.Services.GetRequiredService<IMesh>();
        using var reader = isConsumer ? mesh.Consume<int>("jobs", "workers", static (_, _, _) => default) : mesh.Subscribe<int>("jobs", static (_, _, _) => default);
        await (isConsumer ? mesh.PublishAsync("jobs", "1") : mesh.SendToAsync(mesh.Self.Id, "1", MessageProfile.Durable, "jobs"));
        await serializer.Gate.ReachedAsync();

        _ = host.Services.GetRequiredService<EndingSerializer>(); // the last service to be resolved is the first to end
        await ((IAsyncDisposable)host).DisposeAsync();

        Assert.Contains("will be retried", log.Texts.First(IsAboutJob), StringComparison.Ordinal);

        static bool IsAboutJob(string text) => text.Contains("jobs", StringComparison.Ordinal);
    }

    private sealed class EndingSerializer(Func<Task> whileEnding) : IMeshSerializer, IAsyncDisposable
    {
        public Gate Gate { get; } = new();

        public void Write<T>(T value, IBufferWriter<byte> output) => throw new NotSupportedException();

        public T Read<T>(ReadOnlySpan<byte> bytes)
        {
            Gate.PassAsync(CancellationToken.None).Wait(MeshFixture.WaitTimeout);
            throw new ObjectDisposedException(nameof(IServiceProvider));
        }

        public async ValueTask DisposeAsync()
        {
            Gate.Open();
            await whileEnding();
        }
    }
}
