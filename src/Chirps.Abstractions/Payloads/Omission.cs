using System.Reflection;
using System.Text.Json.Serialization.Metadata;

namespace Chirps.Payloads;

/// <summary>How much of a value's state an <see cref="Omission"/> is.</summary>
internal enum Loss
{
    /// <summary>Never a reason to refuse a message, such as delegates, or members that a polymorphic base leaves out on request.</summary>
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
        if (!contract.HasParts() || contract.Type.Unwrapped() != contract.Type)
        {
            return null;
        }

        if (OfKnownType(contract.Type) is { } known)
        {
            return known;
        }

        var writesNothing = contract.IsObject() && !contract.Properties.Any(static property => property is { Get: not null, AttributeProvider: not null });
        var members = StateMember.NotIn(contract.Properties, runtime).FindAll(member => member switch
        {
            // Of a collection, only the items are written, and not a page number that a derived class adds.
            _ when !contract.IsObject() => IsAddedToCollection(member, isDeclared: runtime == contract.Type),
            { IsData: true } => true,
            { IsCallback: true } => false,
            _ => writesNothing || !member.Field.DeclaringType!.IsAssignableFrom(contract.Type),
        });
        if (members.Count == 0)
        {
            var becomesBase = runtime != contract.Type && contract.IsObject() && contract is { Type.IsAbstract: false, PolymorphismOptions: null };
            return becomesBase ? new Omission(runtime, $"their type, which {contract.Type.Name} does not list with [JsonDerivedType]", Loss.Tolerated) : null;
        }

        var loss = writesNothing switch
        {
            _ when members.TrueForAll(static member => member.IsCallback) || contract.PolymorphismOptions is not null => Loss.Tolerated,
            true => Loss.All,
            false => Loss.Part,
        };
        return new Omission(runtime, string.Join(", ", members.Select(static member => member.Name)), loss);
    }

    /// <summary>Returns the losses that the members of a type do not show.</summary>
    private static Omission? OfKnownType(Type type)
    {
        if (type.IsOfFramework() && type.Name.EndsWith("Stack`1", StringComparison.Ordinal))
        {
            // System.Text.Json writes the top first, and also pushes it first.
            return new Omission(type, "the order of its items, which arrive reversed", Loss.Part);
        }

        if (type.WithAncestors().Any(static one => one.IsGenericType && one.GetGenericTypeDefinition() == typeof(IGrouping<,>)))
        {
            return new Omission(type, nameof(IGrouping<,>.Key), Loss.Part);
        }

        // A JToken is written as the list of its children, a NameValueCollection as that of its names, and a BigInteger or a StringBuilder as properties such as IsEven or Length.
        var opaque = type.WithBases()
            .FirstOrDefault(static one => one.FullName is "Newtonsoft.Json.Linq.JToken" or "System.Collections.Specialized.NameValueCollection"
                or "System.Numerics.BigInteger" or "System.Text.StringBuilder");
        return opaque is null ? null : new Omission(opaque, "their content, which needs a JsonConverter", Loss.Tolerated);
    }

    /// <summary>Behind an interface, only public properties count: iterators and lazy queries keep their working state in other members.</summary>
    private static bool IsAddedToCollection(StateMember member, bool isDeclared)
    {
        var isData = isDeclared ? member.IsData : member.Member is PropertyInfo { GetMethod.IsPublic: true } && !member.Field.DeclaringType!.IsAssignableTo(typeof(IQueryable));
        return isData && !member.Field.DeclaringType!.IsOfFramework() && !MayDescribeItems(member);
    }

    private static bool MayDescribeItems(StateMember member) => member.Field.FieldType.IsCollection() || member.Name is "Count" or "IsReadOnly";
}
