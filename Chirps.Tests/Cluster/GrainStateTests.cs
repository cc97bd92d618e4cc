using Chirps.Grains;
using Chirps.Node;
using Chirps.Tests.Released;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;

namespace Chirps.Tests.Cluster;

[GenerateSerializer]
public sealed class Kept<T>
{
    [Id(0)]
    public T? Value { get; set; }
}

/// <summary>Grains keep the types of Chirps in their state, with each of Orleans' three serializers.</summary>
public sealed partial class GrainStateTests : IDisposable
{
    private static readonly object[] _tokens =
    [
        DurableToken.Beginning, DurableToken.At(7, 2), DurableToken.At(DateTimeOffset.UnixEpoch.AddDays(1)), DurableToken.Resume("billing"), DurableToken.Share("billing"),
        DurableToken.Delivered(1, 99, [3, 100], "billing", [7, 8]),
    ];

    private readonly IHost _silo = Build(static silo => silo);

    public void Dispose() => _silo.Dispose();

    [Theory]
    [InlineData(typeof(JsonGrainStorageSerializer))]
    [InlineData(typeof(OrleansGrainStorageSerializer))]
    public void Every_type_comes_back_as_it_was_stored(Type type) => AssertEveryTypeComesBack(_silo, type);

    [Fact]
    public void A_token_that_version_0_4_stored_as_JSON_is_read_with_its_position()
    {
        const string Stored = """
            {"$id":"1","Value":{"$id":"2","$type":"Chirps.DurableToken, Chirps.Interfaces","Kind":4,"SequenceNumber":102,"EventIndex":1,"Offset":99,"Reader":"billing",
            "Positions":{"$type":"System.UInt64[], System.Private.CoreLib","$values":[3,100]}}}
            """;

        var read = ActivatorUtilities.CreateInstance<JsonGrainStorageSerializer>(_silo.Services).Deserialize<Kept<Orleans.Streams.StreamSequenceToken>>(new BinaryData(Stored));

        Assert.Equal(_tokens[^1], read!.Value);
    }

    private static IHost Build(Func<ISiloBuilder, ISiloBuilder> configure)
        => new HostBuilder().UseOrleans(silo => configure(silo.UseLocalhostClustering()).AddChirps(new MeshOptions())).Build();

    private static void AssertEveryTypeComesBack(IHost silo, Type type)
    {
        var serializer = (IGrainStorageSerializer)ActivatorUtilities.CreateInstance(silo.Services, type);

        Assert.All([.. _tokens, .. ContractSamples.All()], value => Assert.Equal(ContractSamples.Text(value), ContractSamples.Text((object?)StoreAndRead(serializer, (dynamic)value))));
        Assert.Equal([7ul, 8ul], StoreAndRead(serializer, (DurableToken)_tokens[^1])!.Times!);
    }

    private static T? StoreAndRead<T>(IGrainStorageSerializer serializer, T value) => serializer.Deserialize<Kept<T>>(serializer.Serialize(new Kept<T> { Value = value }))!.Value;
}
