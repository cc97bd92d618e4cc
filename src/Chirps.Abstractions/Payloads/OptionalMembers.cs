using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace Chirps.Payloads;

/// <summary>
/// The members that System.Text.Json alone would not write: public fields, the members that a run-time type adds, and everything within them.
/// One that JSON does not support, whose getter throws, or that closes a cycle, is left out and reported. That is decided before any of it is written.
/// </summary>
[RequiresUnreferencedCode(DefaultContracts.UsesReflection)]
[RequiresDynamicCode(DefaultContracts.UsesReflection)]
internal static class OptionalMembers
{
    private static readonly ConcurrentDictionary<Type, bool> _writable = new();

    /// <summary>Makes the members of a contract ask the <see cref="WriteSession"/> whether to write them.</summary>
    /// <param name="draft">The contract.</param>
    /// <param name="declared">The names of the members that System.Text.Json finds in the declared type.</param>
    public static void Guard(JsonTypeInfo draft, HashSet<string> declared)
    {
        var guarded = draft.Properties
            .Where(static property => property is { Get: not null, AttributeProvider: not null } && (IsComputed(property) || !IsSimple(property.PropertyType.Unwrapped()))).ToList();
        if (guarded.Count > 0)
        {
            draft.OnSerializing += WriteSession.Enter;
            draft.OnSerialized += static _ => WriteSession.Leave();
            guarded.ForEach(property => Guard(property, new Omission(draft.Type, property.SourceName(), Loss.Part), isAdded: !declared.Contains(property.Name)));
        }
    }

    /// <summary>Returns whether JSON supports a type. The members of an object are checked when they are written.</summary>
    public static bool IsWritable(Type type) => _writable.GetOrAdd(type, static type => IsWritable(type, []));

    private static void Guard(JsonPropertyInfo property, Omission member, bool isAdded)
    {
        var (condition, type, hasConverter) = (property.ShouldSerialize, property.PropertyType, property.CustomConverter is not null);
        var (get, isComputed) = (property.Get!, IsComputed(property));
        property.ShouldSerialize = (owner, value) => !(isComputed && WriteSession.TakeSkip()) && condition?.Invoke(owner, value) != false && Admit(value);
        if (isComputed)
        {
            property.Get = GetOrSkip;
        }

        object? GetOrSkip(object owner)
        {
            try
            {
                return get(owner);
            }
            catch (Exception exception) when (exception is not OutOfMemoryException)
            {
                if (!WriteSession.BeginMember(member, isAdded))
                {
                    throw;
                }

                WriteSession.Skip(member);
                return Array.CreateInstance(type, 1).GetValue(0); // the default, because the serializer casts it before it asks whether to write it
            }
        }

        bool Admit(object? value)
        {
            if (value is null || !WriteSession.BeginMember(member, isAdded) || hasConverter)
            {
                return true;
            }

            return WriteSession.Admit(member, value, IsWritable(type == typeof(object) ? value.GetType() : type));
        }
    }

    private static bool IsWritable(Type type, HashSet<Type> visited)
    {
        try
        {
            var contract = DefaultContracts.Plain.GetTypeInfo(type.Unwrapped());
            return !visited.Add(type) || contract.Kind switch
            {
                JsonTypeInfoKind.None => !contract.IsUnsupported(),
                _ when contract.IsAmbiguous() => false,
                JsonTypeInfoKind.Object => !IsResource(contract),
                JsonTypeInfoKind.Dictionary when DefaultContracts.Plain.GetTypeInfo(contract.KeyType!).Kind != JsonTypeInfoKind.None || !IsWritable(contract.KeyType!, visited) => false,
                _ => !type.WithAncestors().Any(static one => one.Name == "IAsyncEnumerable`1") && contract.ContentTypes().All(content => IsWritable(content, visited)),
            };
        }
        catch (Exception exception) when (exception is NotSupportedException or InvalidOperationException or ArgumentException)
        {
            return false;
        }
    }

    /// <summary>The getters of a stream, a task or an <c>IPAddress</c> throw or block.</summary>
    private static bool IsResource(JsonTypeInfo contract)
    {
        if (!contract.Type.IsOfFramework())
        {
            return contract.Type.IsAssignableTo(typeof(Stream));
        }

        return contract.Type.IsAssignableTo(typeof(IDisposable))
            || contract.Type == typeof(CancellationToken)
            || contract is { Type.Name: "ValueTask`1" } or { Type: { IsClass: true, IsGenericType: false }, CreateObject: null, ConstructorAttributeProvider: null };
    }

    /// <summary>Returns whether the getter is code of the application.</summary>
    private static bool IsComputed(JsonPropertyInfo property)
        => property.AttributeProvider is PropertyInfo { GetMethod: { } getter, DeclaringType: { } owner }
            && !getter.IsDefined(typeof(CompilerGeneratedAttribute))
            && !owner.IsDefined(typeof(CompilerGeneratedAttribute))
            && !owner.IsOfFramework();

    /// <summary>A value of such a type can always be written, and refers to nothing.</summary>
    private static bool IsSimple(Type type) => Type.GetTypeCode(type) != TypeCode.Object || type == typeof(Guid) || type == typeof(DateTimeOffset) || type == typeof(TimeSpan);
}
