using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Chirps.Payloads;

/// <summary>Writes one message, and collects what its contracts leave out.</summary>
/// <remarks>
/// A value is written in one pass, because a getter or a sequence may give its content only once. So an exception after a member has begun to be written fails the message.
/// The callbacks of contracts have no argument for state, so they find the session through the thread.
/// </remarks>
internal sealed class WriteSession
{
    [ThreadStatic]
    private static WriteSession? _current;

    /// <summary>The objects that are being written, outermost first.</summary>
    private readonly List<Step> _path = [];

    /// <summary>The members that have closed a cycle. They stay out for the rest of the message, because the paths through a graph grow exponentially.</summary>
    private readonly HashSet<Omission> _cyclic = [];
    private readonly HashSet<Omission> _omissions = [];

    /// <summary>Still refers to the last output between messages. That retains nothing, because its owner returns the array to the pool.</summary>
    private readonly Utf8JsonWriter _writer;
    private bool _isActive;
    private bool _skips;

    private WriteSession(Utf8JsonWriter writer) => _writer = writer;

    private static WriteSession? Active => _current is { _isActive: true } session ? session : null;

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
            session._writer.Reset(output);
            JsonSerializer.Serialize(session._writer, value, options);
            return session._omissions.Count == 0 ? [] : session.OmissionsOf(value!.GetType(), output.Written.Span);
        }
        finally
        {
            session._path.Clear();
            session._cyclic.Clear();
            session._omissions.Clear();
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

    /// <summary>Makes a contract report its omissions to the session that writes its values.</summary>
    public static void Observe(JsonTypeInfo draft)
    {
        var (type, ofType) = (draft.Type, Omission.Of(draft, draft.Type));
        if (ofType is not null || (draft.HasParts() && !type.IsSealed && type.Unwrapped() == type))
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
    }

    /// <summary>Begins an object whose members call <see cref="BeginMember"/>.</summary>
    public static void Enter(object owner)
    {
        if (Active is not { _path: var path })
        {
            return;
        }

        var isInOptional = path is [.., { IsOptional: true }];
        if (owner is Task && isInOptional)
        {
            throw new NotSupportedException("Reading the result of a task would block the sender.");
        }

        path.Add(new Step(owner, Member: null, isInOptional));
    }

    public static void Leave()
    {
        var path = Active?._path;
        path?.RemoveAt(path.Count - 1);
    }

    /// <summary>Begins a member of the innermost object, and returns whether it is one of the <see cref="OptionalMembers"/>.</summary>
    public static bool BeginMember(Omission member, bool isAdded)
    {
        if (Active is not { _path: [.., var step] path })
        {
            return false;
        }

        var isOptional = isAdded || path is [.., { IsOptional: true }, _];
        path[^1] = new Step(step.Owner, member, isOptional);
        return isOptional;
    }

    /// <summary>Returns whether to write the optional member that has begun, and reports it otherwise.</summary>
    public static bool Admit(Omission member, object value, bool isWritable)
    {
        var session = _current!;
        if (session.ClosesCycle(value))
        {
            session._cyclic.Add(member);
        }

        if (isWritable && !session._cyclic.Contains(member))
        {
            return true;
        }

        session._omissions.Add(member);
        return false;
    }

    /// <summary>Reports the optional member that has begun, because its getter threw.</summary>
    public static void Skip(Omission member)
    {
        var session = _current!;
        session._omissions.Add(member);
        session._skips = true;
    }

    /// <summary>Returns whether <see cref="Skip"/> was called for the member that was just read.</summary>
    public static bool TakeSkip()
    {
        if (Active is not { _skips: true } session)
        {
            return false;
        }

        session._skips = false;
        return true;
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

    /// <summary>Compares by reference, because <c>Equals</c> of a record does not end in a cycle. A cycle through a collection shows when a member of one object begins again.</summary>
    private bool ClosesCycle(object value)
    {
        var last = _path[^1];
        foreach (var step in CollectionsMarshal.AsSpan(_path)[..^1])
        {
            if (step.Owner == value || (step.Owner == last.Owner && step.Member == last.Member))
            {
                return true;
            }
        }

        return last.Owner == value;
    }

    /// <summary>An object, and its member that is being written.</summary>
    private readonly record struct Step(object Owner, Omission? Member, bool IsOptional);
}
