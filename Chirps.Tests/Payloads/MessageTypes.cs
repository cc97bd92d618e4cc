using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

#pragma warning disable CS0414, CS0649, CA1822, CA1852, IDE0044, IDE0052, IDE1006 // types as users write them, with members that only a serializer uses

namespace Chirps.Tests.Payloads;

internal sealed record Payment(string Customer, decimal Amount);

internal sealed record NotedPayment(string Customer, decimal Amount, string Note = "");

internal sealed record Envelope<T>(int Number, T Content);

internal sealed record Signal;

internal readonly record struct Point(int X, int Y);

internal sealed class Bid
{
    [Id(0)]
    public decimal Price;
}

internal sealed class Holder<T>
{
    public T? Content;

    public int Number { get; set; } = 1;
}

internal readonly struct Money(decimal amount)
{
    public readonly decimal Amount = amount;
}

internal sealed class Reading(int value)
{
    public readonly int Value = value;
}

internal sealed class Customer
{
    public required int Age;

    public required string Name { get; init; }
}

internal sealed class Attributed
{
    [JsonPropertyName("week_day"), JsonConverter(typeof(JsonStringEnumConverter))]
    public DayOfWeek? Day;

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Note;

    [JsonIgnore]
    public int Ignored;

    [NonSerialized]
    public int Local;
}

internal sealed class SameName
{
    public int count = 2;
    public int Other = 3;

    public int Count { get => count; set => count = value; }
}

internal sealed class Tree
{
    public Tree? Parent;
    public List<Tree> Children = [];
}

internal sealed class Hidden
{
    private int _balance = 5;
}

internal sealed class PartlyHidden
{
    [Id(1)]
    private int _balance = 5;
    private StringBuilder? _cache = new();

    public int Number { get; set; }

    public bool IsFirst => Number == 0;
}

internal sealed class Account
{
    private readonly List<int> _history = [];

    public int Number { get; set; }

    public int Balance { get; private set; }

    public List<string> Tags { get; } = [];

    public IReadOnlyList<int> Changes => _history;

    [JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
    public List<string> Owners { get; } = [];

    [JsonIgnore]
    public int Retired { get; set; }
}

internal interface IHasTenant
{
    string Tenant { get; set; }
}

internal sealed record ExplicitTenant(int Number) : IHasTenant
{
    string IHasTenant.Tenant { get; set; } = "acme";
}

internal sealed class Paged : List<int>
{
    public int Total { get; set; }
}

internal record User(string Name);

internal sealed record StoredUser(string Name, string Password) : User(Name);

internal record InvoiceStatus;

internal sealed record Paid : InvoiceStatus;

internal sealed class Locked
{
    public readonly object Gate = new();
}

internal interface IMarker;

internal interface INumbered
{
    [JsonPropertyName("no")]
    int Number { get; }

    [JsonIgnore]
    string Secret { get; }
}

internal abstract record Command(int Number);

internal sealed record Run<T>(int Number, T Work) : Command(Number), IMarker;

internal sealed record Divide(int Number) : Command(Number)
{
    public int Share => 10 / Number;
}

internal sealed record Ticket(string Seat, string Secret) : INumbered
{
    int INumbered.Number => 7;
}

internal sealed class Link : IMarker
{
    public IMarker? Next { get; set; }
}

[JsonDerivedType(typeof(Deposited), "deposited")]
[JsonDerivedType(typeof(Withdrawn), "withdrawn")]
[JsonDerivedType(typeof(Extended), "extended")]
internal abstract record AccountEvent;

internal sealed record Deposited(decimal Amount) : AccountEvent, IMarker;

internal sealed record Withdrawn(decimal Amount) : AccountEvent;

internal sealed record Unlisted(decimal Amount) : AccountEvent;

[JsonDerivedType(typeof(Exact), "exact")]
internal abstract record ExactEvent;

[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record Exact(decimal Amount) : ExactEvent;

internal sealed record Extended : AccountEvent
{
    public int Number { get; set; }

    [JsonExtensionData]
    public Dictionary<string, JsonElement>? Rest { get; set; }
}

[JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
[JsonDerivedType(typeof(Circle), 1)]
internal interface IFigure;

internal sealed class Circle : IFigure
{
    public double Radius;
}

[JsonPolymorphic(InferClosedTypePolymorphism = true)]
internal closed record DoorEvent;

internal sealed record Opened(int Door) : DoorEvent;

internal sealed record Shut(int Door) : DoorEvent;

[JsonDerivedType(typeof(Found<>), "found")]
internal abstract record Lookup<T>;

internal sealed record Found<T>(T Value) : Lookup<T>;

internal union Either<TFirst, TSecond>(TFirst, TSecond);

[JsonUnion(TypeClassifier = typeof(JsonUnionTypeStructuralClassifier))]
internal union Classified(Payment, Point);

[JsonConverter(typeof(Converter))]
internal sealed record Sku(string Text)
{
    private sealed class Converter : JsonConverter<Sku>
    {
        public override Sku Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => new(reader.GetString()!);

        public override void Write(Utf8JsonWriter writer, Sku value, JsonSerializerOptions options) => writer.WriteStringValue(value.Text);
    }
}

internal record Noted(string? Note);

[JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
internal sealed record SparseOrder(int Number, string? Note) : Noted(Note);

internal sealed class Drawing
{
    [JsonObjectCreationHandling(JsonObjectCreationHandling.Populate)]
    public Circle Frame { get; } = new();
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Envelope<Bid>))]
[JsonSerializable(typeof(Payment))]
[JsonSerializable(typeof(Account))]
[JsonSerializable(typeof(DoorEvent))]
internal sealed partial class GeneratedTypes : JsonSerializerContext;

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Serialization)]
[JsonSerializable(typeof(Payment))]
internal sealed partial class WriteOnlyTypes : JsonSerializerContext;
