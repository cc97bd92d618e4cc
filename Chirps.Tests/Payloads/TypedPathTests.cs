using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Threading.Channels;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;

namespace Chirps.Tests.Payloads;

/// <summary>Sends values through every typed path of two nodes, and compares what arrives. Any warning fails the test.</summary>
public sealed class TypedPathTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();
    private readonly List<Task> _checks = [];
    private IMesh[] _meshes = [];

    public async Task InitializeAsync() => _meshes = await _hosts.StartAsync("a", "b");

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    public async Task Ordinary_values_arrive_as_they_were_sent()
    {
        Check(new Payment("ä", 0.1000000000000000000000000001m));
        Check(new Signal());
        Check(new Bid { Price = 5 });
        Check(new Customer { Name = "a", Age = 3 });
        Check(new Attributed { Day = DayOfWeek.Friday, Note = "a" });
        Check((1, "a", new Point(1, 2), new Money(3), new Reading(4), DayOfWeek.Monday, long.MaxValue, Guid.NewGuid()));
        Check(new[] { double.NaN, double.NegativeInfinity, 0.1 });
        Check(new DateTimeOffset(2020, 1, 2, 3, 4, 5, TimeSpan.FromHours(2)).AddTicks(1));
        Check(new Dictionary<DayOfWeek, Bid> { [DayOfWeek.Monday] = new() { Price = 1 } });
        Check((ImmutableArray.Create(1, 2), ImmutableList.Create("a"), ImmutableDictionary<string, int>.Empty.Add("Key", 1)));
        Check<List<IFigure>>([new Circle { Radius = double.NaN }]);
        Check<Deposited, AccountEvent>(new Deposited(5));
        Check<Command, Run<string>>(new Run<string>(1, "a"));
        Check<IMarker, Run<string>>(new Run<string>(1, "a"));

        await Task.WhenAll(_checks).WaitAsync(MeshFixture.WaitTimeout);
    }

    [Fact]
    public async Task Records_and_unions_of_FSharp_arrive_as_they_were_sent()
    {
        var sdks = Directory.GetDirectories(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "..", "..", "..", "sdk"));
        var library = Assembly.LoadFrom(sdks.Select(static sdk => Path.Combine(sdk, "FSharp", "FSharp.Core.dll")).First(File.Exists));
        var record = TypeOf("FSharpRef`1", typeof(int));
        var union = TypeOf("FSharpChoice`2", typeof(int), typeof(Bid));
        var structUnion = TypeOf("FSharpResult`2", typeof(int), typeof(string));
        var option = TypeOf("FSharpOption`1", typeof(Payment));

        CheckAs(record, Activator.CreateInstance(record, 5));
        CheckAs(union, union.GetMethod("NewChoice2Of2")!.Invoke(null, [new Bid { Price = 5 }]));
        CheckAs(structUnion, structUnion.GetMethod("NewError")!.Invoke(null, ["no"]));
        CheckAs(option, Activator.CreateInstance(option, new Payment("a", 1)));
        CheckAs(option, null);

        await Task.WhenAll(_checks).WaitAsync(MeshFixture.WaitTimeout);

        Type TypeOf(string name, params Type[] arguments) => library.GetType($"Microsoft.FSharp.Core.{name}")!.MakeGenericType(arguments);

        void CheckAs(Type type, object? value) => new Action<int>(Check).Method.GetGenericMethodDefinition().MakeGenericMethod(type).Invoke(this, [value]);
    }

    private void Check<T>(T value) => Check<T, T>(value);

    private void Check<TSent, TReceived>(TSent value) => _checks.Add(CheckAsync<TSent, TReceived>($"values-{_checks.Count}", value));

    private async Task CheckAsync<TSent, TReceived>(string name, TSent value)
    {
        var (sender, receiver) = (_meshes[0], _meshes[1]);
        var arrived = Channel.CreateUnbounded<TReceived>();
        await using var subscriber = receiver.Subscribe<TReceived>(name, (one, _, stop) => arrived.Writer.WriteAsync(one, stop));
        await using var consumer = receiver.Consume<TReceived>($"stored-{name}", "group", (one, _, stop) => arrived.Writer.WriteAsync(one, stop));
        await using var responder = receiver.Respond<TReceived, TReceived>(name, static (one, _, _) => new(one));

        await sender.SendToAsync(receiver.Self.Id, value, MessageProfile.Control, name);
        AssertSame(await arrived.Reader.ReadAsync());
        await sender.BroadcastAsync(value, MessageProfile.Control, name);
        AssertSame(await arrived.Reader.ReadAsync());
        AssertSame(await sender.RequestAsync<TSent, TReceived>(receiver.Self.Id, value, name, MeshFixture.WaitTimeout));
        await sender.PublishAsync($"stored-{name}", value);
        AssertSame(await arrived.Reader.ReadAsync());
        AssertSame((await receiver.ReplayAsync<TReceived>($"stored-{name}").FirstAsync()).Value);
        await sender.SetStateAsync(name, value);
        var state = default(TReceived);
        await MeshFixture.Eventually("the key-value arrives", () => receiver.TryGetState(sender.Self.Id, name, out state));
        AssertSame(state);

        void AssertSame(TReceived? received) => Assert.Equal(StateOf(value), StateOf(received));
    }

    /// <summary>Describes a value by all its fields, without a serializer.</summary>
    private static string StateOf(object? value) => value switch
    {
        null or IConvertible and not DateTime => $"{value?.GetType().Name} {value}",
        System.Collections.IEnumerable items => $"[{string.Join(", ", items.Cast<object?>().Select(StateOf))}]",
        _ => $"{value.GetType().Name} {StateOf(FieldsOf(value.GetType()).Select(field => field.GetValue(value)))}",
    };

    private static FieldInfo[] FieldsOf(Type? type) => type is null ? [] : [.. type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic), .. FieldsOf(type.BaseType)];
}
