using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using ClrMember = System.Reflection.MemberInfo;

namespace Chirps.Payloads;

/// <summary>Writes one message, and collects what its contracts leave out.</summary>
/// <remarks>
/// Public fields and run-time types are <i>optional</i>: if one cannot be written, the message is written again without it. The callbacks of contracts have no argument for state,
/// so they find the session through the thread.
/// </remarks>
internal sealed class WriteSession
{
    [ThreadStatic]
    private static WriteSession? _current;

    /// <summary>The objects that are being written, outermost first. Each is followed by its optional parts that were begun.</summary>
    private readonly List<object> _path = [];
    private readonly HashSet<ClrMember> _failed = [];
    private readonly HashSet<Omission> _omissions = [];

    /// <summary>Still refers to the last output between messages. That retains nothing, because its owner returns the array to the pool.</summary>
    private readonly Utf8JsonWriter _writer;
    private bool _isActive;

    private WriteSession(Utf8JsonWriter writer) => _writer = writer;

    private static WriteSession? Active => _current is { _isActive: true } session ? session : null;

    private ClrMember? InnermostOptional => _path.OfType<ClrMember>().LastOrDefault();

    /// <summary>Serializes a value into an empty buffer, and returns what was left out.</summary>
    /// <exception cref="NotSupportedException">The value has state, and none of it was written.</exception>
    [RequiresUnreferencedCode(DefaultContracts.UsesReflection)]
    [RequiresDynamicCode(DefaultContracts.UsesReflection)]
    public static Omission[] Write<T>(T value, PooledBytes output, JsonSerializerOptions options)
    {
        // A converter may serialize a message itself, and needs another session then.
        ref var current = ref _current;
        var outer = current;
        var session = outer is { _isActive: false } ? outer : new WriteSession(new Utf8JsonWriter(output));
        (current, session._isActive) = (session, true);
        try
        {
            while (!session.TryWrite(value, output, options))
            {
                output.Clear();
            }

            return session._omissions.Count == 0 ? [] : session.OmissionsOf(value!.GetType(), output.Written.Span);
        }
        finally
        {
            session.Reset();
            session._failed.Clear();
            (current, session._isActive) = (outer ?? session, false);
        }
    }

    /// <summary>Serializes a value from within a converter.</summary>
    public static void WriteNested(Utf8JsonWriter writer, object? value, JsonTypeInfo contract)
    {
        ExceptionDispatchInfo failure;
        try
        {
            JsonSerializer.Serialize(writer, value, contract);
            return;
        }
        catch (Exception exception)
        {
            failure = ExceptionDispatchInfo.Capture(exception);
        }

        // The serializer rethrows within its catch blocks, where the stack is not unwound yet. Over 64 levels, that would overflow it.
        failure.Throw();
    }

    /// <summary>Makes a contract report its values and its omissions to the session that writes them.</summary>
    public static void Observe(JsonTypeInfo draft)
    {
        var (type, ofType) = (draft.Type, Omission.Of(draft, draft.Type));
        if (ofType is not null || (draft.Kind != JsonTypeInfoKind.None && !type.IsSealed && type.Unwrapped() == type))
        {
            var ofDerived = new ConcurrentDictionary<Type, Omission?>();
            draft.OnSerializing += value =>
            {
                var runtime = value.GetType();
                var omission = ReferenceEquals(runtime, type) ? ofType : ofDerived.GetOrAdd(runtime, static (derived, contract) => Omission.Of(contract, derived), draft);
                if (omission is not null)
                {
                    Active?._omissions.Add(omission);
                }
            };
        }

        // An object that has only properties of simple types cannot be on the path to anything.
        if (draft.IsObject() && !draft.Properties.All(static property => property.AttributeProvider is not FieldInfo && IsSimple(property.PropertyType.Unwrapped())))
        {
            draft.OnSerializing += static value => Active?.Enter(value);
            draft.OnSerialized += static _ => Active?.Leave();
        }

        static bool IsSimple(Type type) => type == typeof(string) || type.IsEnum || (type is { IsValueType: true, IsGenericType: false } && type.IsOfFramework());
    }

    /// <summary>Returns whether to write a field. It is left out if it has failed, or refers to an object that contains it.</summary>
    public static bool TryBeginField(FieldInfo field, object? value)
    {
        if (Active is not { } session)
        {
            return true;
        }

        if (session.IndexOf(value) >= 0)
        {
            session._failed.Add(field);
        }

        if (session.TryBegin(field))
        {
            return true;
        }

        session._omissions.Add(new Omission(field.DeclaringType!, field.Name, Loss.Part));
        return false;
    }

    /// <summary>Returns whether to write a value as its run-time type. If so, call <see cref="EndRuntimeType"/> after it.</summary>
    public static bool TryBeginRuntimeType(Type type) => Active?.TryBegin(type) ?? true;

    public static void EndRuntimeType(Type type)
    {
        var session = Active;
        session?.Truncate(session.IndexOf(type));
    }

    [RequiresUnreferencedCode(DefaultContracts.UsesReflection)]
    [RequiresDynamicCode(DefaultContracts.UsesReflection)]
    private bool TryWrite<T>(T value, PooledBytes output, JsonSerializerOptions options)
    {
        try
        {
            _writer.Reset(output);
            JsonSerializer.Serialize(_writer, value, options);
            return true;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException && InnermostOptional is { } optional)
        {
            _failed.Add(optional);
            Reset();
            return false;
        }
    }

    private Omission[] OmissionsOf(Type type, ReadOnlySpan<byte> written)
    {
        foreach (var omission in _omissions)
        {
            if ((omission.Loss == Loss.All && omission.Type == type) || (omission.Loss == Loss.Part && written.SequenceEqual("{}"u8)))
            {
                throw new NotSupportedException($"A value of {type} was not sent, because its JSON would have none of its members: {omission.Members}. {Omission.Remedy}.");
            }
        }

        return [.. _omissions];
    }

    private bool TryBegin(ClrMember optional)
    {
        if (_failed.Contains(optional))
        {
            return false;
        }

        _path.Add(optional);
        return true;
    }

    private void Enter(object value)
    {
        if (value is Task && InnermostOptional is not null)
        {
            throw new NotSupportedException("Reading the result of a task would block the sender.");
        }

        _path.Add(value);
    }

    private void Leave() => Truncate(_path.FindLastIndex(static step => step is not ClrMember));

    private void Truncate(int length) => CollectionsMarshal.SetCount(_path, Math.Max(length, 0));

    /// <summary>Searches the path by reference, because <c>Equals</c> of a record does not end in a cycle.</summary>
    private int IndexOf(object? step)
    {
        var index = _path.Count - 1;
        while (index >= 0 && _path[index] != step)
        {
            index--;
        }

        return index;
    }

    private void Reset()
    {
        _path.Clear();
        _omissions.Clear();
    }
}
