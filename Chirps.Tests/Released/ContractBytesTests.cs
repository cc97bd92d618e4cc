using Chirps.Grains;
using Chirps.Tests.Architecture;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Serialization;

namespace Chirps.Tests.Released;

/// <summary>
/// The public types in the formats of Orleans, for grain calls between silos of different versions and for stored grain state. Each line of the files is one of <see cref="ContractSamples"/>;
/// the last one is grain state as JSON.
/// </summary>
public sealed class ContractBytesTests : IDisposable
{
    private static readonly string _recorded = Path.Combine(Repository.Root, "Chirps.Tests", "Released", "contract-bytes.txt");

    private readonly ServiceProvider _services = new ServiceCollection().AddSerializer().BuildServiceProvider();

    public void Dispose() => _services.Dispose();

    private Serializer Serializer => _services.GetRequiredService<Serializer>();

    /// <summary><c>CHIRPS_ACCEPT=1</c> records new types.</summary>
    [Fact]
    public void Every_public_type_is_serialized_to_the_recorded_bytes()
    {
        string[] actual = [.. ContractSamples.All().Select(one => $"{one.GetType().Name} {Convert.ToHexString(Serializer.SerializeToArray<object>(one))}")];
        if (Environment.GetEnvironmentVariable("CHIRPS_ACCEPT") == "1")
        {
            var lines = File.ReadAllLines(_recorded);
            File.WriteAllLines(_recorded, [.. lines[..^1], .. actual[(lines.Length - 1)..], lines[^1]]);
        }

        Assert.Equal(File.ReadLines(_recorded).SkipLast(1), actual);
    }

    [Theory]
    [MemberData(nameof(ReleasedVersion.Names), MemberType = typeof(ReleasedVersion))]
    public void Data_written_by_a_release_is_read_completely(string version)
    {
        var released = ReleasedVersion.Of(version);
        if (released.IsRecording)
        {
            File.Copy(_recorded, released.PathOf("contract-bytes.txt"), overwrite: true);
        }

        Assert.Equal(ContractSamples.All(version).Select(ContractSamples.Text), Read(released.Lines("contract-bytes.txt")));
    }

    [Fact]
    public void Data_written_today_is_read_completely()
        => Assert.Equal(ContractSamples.All().Select(ContractSamples.Text), Read(File.ReadAllLines(_recorded)));

    /// <summary>Orleans copies the arguments of calls to grains in the same silo.</summary>
    [Fact]
    public void A_copy_has_everything()
        => Assert.Equal(ContractSamples.All().Select(ContractSamples.Text), ContractSamples.All().Select(one => ContractSamples.Text(_services.GetRequiredService<DeepCopier>().Copy(one))));

    [Fact]
    public void Every_public_type_is_recorded_with_all_its_properties()
    {
        var samples = ContractSamples.All();

        Assert.Empty(samples.SelectMany(ContractSamples.Defaults));
        Assert.Empty(
            typeof(NodeId).Assembly.GetExportedTypes().Where(
                one => one.CustomAttributes.Any(static mark => mark.AttributeType.Name == "GenerateSerializerAttribute") && !one.IsAbstract && !one.IsSubclassOf(typeof(Exception)))
                .Except(samples.Select(one => one.GetType())));
    }

    /// <summary>Grain state is stored as JSON with assembly names, which silos of version 0.1 must find too.</summary>
    [Fact]
    public void Grain_state_is_compatible_with_silos_of_version_0_1()
    {
        using var host = new HostBuilder().UseOrleans(silo => silo.UseLocalhostClustering().AddChirps(new Chirps.Node.MeshOptions())).Build();
        var json = ActivatorUtilities.CreateInstance<OrleansJsonSerializer>(host.Services);
        var state = new Dictionary<string, object>
        {
            ["change"] = ContractSamples.All("0.1").OfType<MemberStatusChanged>().First(),
            ["receipts"] = new List<SendReceipt> { ContractSamples.All("0.1").OfType<SendReceipt>().First() },
        };
        var released = ReleasedVersion.Of("0.1").Lines("contract-bytes.txt")[^1];

        Assert.Equal(ContractSamples.Text(state), ContractSamples.Text(json.Deserialize(typeof(Dictionary<string, object>), released)));
        var written = json.Serialize(state, typeof(Dictionary<string, object>));
        Assert.DoesNotContain("Chirps.Abstractions", written, StringComparison.Ordinal);
        Assert.Contains("[[Chirps.SendReceipt, Chirps.Interfaces]]", written, StringComparison.Ordinal);
    }

    [Fact]
    public void Grain_state_keeps_headers_and_names_no_type_that_older_silos_lack()
    {
        using var host = new HostBuilder().UseOrleans(silo => silo.UseLocalhostClustering().AddChirps(new Chirps.Node.MeshOptions())).Build();
        var json = ActivatorUtilities.CreateInstance<OrleansJsonSerializer>(host.Services);
        var plain = new MeshMessage(new NodeId("a"), "t", MessageProfile.Control, default, default);
        var message = plain with { Headers = new() { ["tenant"] = "42", ["at"] = "2026-01-31T12:00:00+02:00" } };

        var written = json.Serialize(message, message.GetType());

        Assert.Equal(message.Headers, Assert.IsType<MeshMessage>(json.Deserialize(message.GetType(), written)).Headers);
        Assert.DoesNotContain(nameof(MessageHeaders), written, StringComparison.Ordinal);
        Assert.DoesNotContain(nameof(plain.Headers), json.Serialize(plain, plain.GetType()), StringComparison.Ordinal);
    }

    private IEnumerable<string> Read(string[] lines)
        => lines.SkipLast(1).Select(line => ContractSamples.Text(Serializer.Deserialize<object>(Convert.FromHexString(line.Split(' ')[1]))));
}
