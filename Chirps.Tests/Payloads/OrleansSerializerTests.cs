using System.Text.Json;
using Chirps.Grains;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;

namespace Chirps.Tests.Payloads;

public sealed class OrleansSerializerTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory]
    [InlineData(null)]
    [InlineData("wallets")]
    public async Task Private_members_and_the_run_time_type_arrive(string? topic)
    {
        var mesh = await StartAsync(topic);

        Assert.Equal(5, Assert.IsType<Wallet>(await EchoAsync<Wallet, IMarker>(mesh, "wallets", new Wallet(5))).Count());
        Assert.Equal(8, await EchoAsync<int, int>(mesh, "wallets", 8));
        Assert.Null(await EchoAsync<Wallet?, Wallet?>(mesh, "wallets", null));
        Assert.Equal(topic is not null, await EchoAsync<int, byte[]>(mesh, "other", 8) is [(byte)'8']);
    }

    [Fact]
    public async Task A_message_of_another_type_is_unreadable()
    {
        var mesh = await StartAsync(topic: null);

        var failure = await Assert.ThrowsAsync<MeshRequestException>(() => EchoAsync<Wallet, SendReceipt>(mesh, "wallets", new Wallet(1)));

        Assert.Contains("Wallet, not Chirps.SendReceipt", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_errors_for_a_missing_serializer_and_a_renamed_class_name_the_remedy()
    {
        var mesh = await StartAsync(topic: null);
        var bytes = await EchoAsync<Wallet, byte[]>(mesh, "wallets", new Wallet(1));

        var missing = Assert.Throws<JsonException>(() => new JsonMeshSerializer().Read<Payment>(bytes));
        bytes[bytes.AsSpan().IndexOf("Wallet"u8)] = (byte)'M';
        var renamed = await Assert.ThrowsAsync<MeshRequestException>(() => EchoAsync<byte[], Wallet>(mesh, "wallets", bytes));

        Assert.Contains(nameof(ChirpsSerializerExtensions.UseChirpsOrleansSerializer), missing.Message, StringComparison.Ordinal);
        Assert.Contains("[Alias]", renamed.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Messages_in_JSON_stay_readable()
    {
        var mesh = await StartAsync(topic: null);

        Assert.Equal(new Payment("a", 1), await EchoAsync<string, Payment>(mesh, "old", """{"customer":"a","amount":1}"""));
        Assert.Equal(new Payment("a", 1), await EchoAsync<string, Payment>(mesh, "old", """ {"customer":"a","amount":1}"""));
        Assert.Equal(0.5, await EchoAsync<string, double>(mesh, "old", "0.5"));
        Assert.Equal(80, await EchoAsync<string, int>(mesh, "old", "80"));
    }

    private static async Task<TReceived> EchoAsync<TSent, TReceived>(IMesh mesh, string topic, TSent value)
    {
        await using var responder = mesh.Respond<byte[], byte[]>(topic, static (bytes, _, _) => new(bytes));
        return await mesh.RequestAsync<TSent, TReceived>(mesh.Self.Id, value, topic, MeshFixture.WaitTimeout);
    }

    private async Task<IMesh> StartAsync(string? topic)
    {
        var host = await _hosts.StartHostAsync("a", services => new Builder(services.AddSerializer(), new ConfigurationManager()).UseChirpsOrleansSerializer(topic));
        return host.Services.GetRequiredService<IMesh>();
    }

    private sealed record Builder(IServiceCollection Services, IConfiguration Configuration) : ISiloBuilder;

    [GenerateSerializer]
    internal sealed class Wallet : IMarker
    {
        [Id(0)]
        private readonly int _coins;

        public Wallet(int coins) => _coins = coins;

        public int Count() => _coins;
    }
}
