using System.Text.Json.Serialization.Metadata;

namespace Chirps.Payloads;

/// <summary>How much of a value's state an <see cref="Omission"/> is.</summary>
internal enum Loss
{
    /// <summary>Only delegates, or members that a polymorphic base leaves out on request.</summary>
    Tolerated,
    Part,
    All,
}

/// <summary>Members of a type that are not in its JSON.</summary>
/// <param name="Type">The run-time type.</param>
/// <param name="Members">Their names, separated by commas.</param>
/// <param name="Loss">How much of the state they are.</param>
internal sealed record Omission(Type Type, string Members, Loss Loss)
{
    public const string Remedy = "Send the value as its own type, with members that JSON supports and that are public or have [JsonInclude], or register another IMeshSerializer. "
        + "Mark members that need not be sent with [JsonIgnore]";

    /// <summary>Returns what a contract leaves out of the values of a run-time type; <see langword="null"/> if nothing.</summary>
    public static Omission? Of(JsonTypeInfo contract, Type runtime)
    {
        if (contract.Kind == JsonTypeInfoKind.None || contract.Type.Unwrapped() != contract.Type)
        {
            return null;
        }

        if (contract.Type.IsOfFramework() && contract.Type.Name.EndsWith("Stack`1", StringComparison.Ordinal))
        {
            // System.Text.Json writes the top first, and also pushes it first.
            return new Omission(runtime, "the order of its items, which arrive reversed", Loss.Part);
        }

        var writesNothing = contract.IsObject() && !contract.Properties.Any(static property => property is { Get: not null, AttributeProvider: not null });
        var members = StateMember.NotIn(contract.Properties, runtime).FindAll(member => member switch
        {
            // Of a collection, only the items are written, and not a page number that a derived class adds.
            _ when !contract.IsObject() => member.IsData && !member.Field.DeclaringType!.IsOfFramework() && !MayDescribeItems(member),
            { IsData: true } => true,
            { IsCallback: true } => false,
            _ => writesNothing || !member.Field.DeclaringType!.IsAssignableFrom(contract.Type),
        });
        var loss = writesNothing switch
        {
            _ when members.TrueForAll(static member => member.IsCallback) || contract.PolymorphismOptions is not null => Loss.Tolerated,
            true => Loss.All,
            false => Loss.Part,
        };
        return members.Count == 0 ? null : new Omission(runtime, string.Join(", ", members.Select(static member => member.Name)), loss);
    }

    private static bool MayDescribeItems(StateMember member) => member.Field.FieldType.IsCollection() || member.Name is "Count" or "IsReadOnly";
}
