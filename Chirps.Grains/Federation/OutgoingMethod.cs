using System.Reflection;
using System.Text;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Invocation;
using Orleans.Serialization.TypeSystem;
using Orleans.Streams;

namespace Chirps.Grains.Federation;

/// <summary>A method that this cluster calls in other clusters.</summary>
internal sealed class OutgoingMethod
{
    private static readonly HashSet<Type> _bound = [typeof(StreamSubscriptionHandle<>), typeof(GrainCancellationToken)];

    public OutgoingMethod(IInvokable request, CallSerializer serializer, TypeConverter types)
    {
        var type = request.GetType();
        Name = Encoding.UTF8.GetBytes(types.Format(type));
        Codec = serializer.CodecOf(type);
        UnsupportedReason = UnsupportedReasonOf(request);
    }

    /// <summary>The name of Orleans' request class, which identifies interface and method.</summary>
    public byte[] Name { get; }

    public IFieldCodec Codec { get; }

    /// <summary>The reason why the method cannot be called in another cluster; <see langword="null"/> if it can.</summary>
    public string? UnsupportedReason { get; }

    private static string? UnsupportedReasonOf(IInvokable request)
    {
        var name = $"{request.GetInterfaceName()}.{request.GetMethodName()} cannot be called in another cluster: ";
        if (request is IOutgoingGrainCallFilter)
        {
            return $"{name}transactions, and other attributes that change how a method is called, work only within a cluster.";
        }

        var method = request.GetMethod();
        var found = method is null
            ? null
            : method.GetParameters().Select(static one => one.ParameterType).Append(method.ReturnType).Select(static one => Find(one, [])).FirstOrDefault(static one => one is not null);
        if (found is null)
        {
            return null;
        }

        return found == typeof(GrainCancellationToken)
            ? $"{name}it takes a {nameof(GrainCancellationToken)}. Use a {nameof(CancellationToken)} instead."
            : $"{name}it passes a stream ({found.Name}), which works only within a cluster. Pass the StreamId or an observer instead.";
    }

    /// <summary>Finds a type that works only within a cluster, including in type arguments and serialized members.</summary>
    private static Type? Find(Type type, HashSet<Type> seen)
    {
        if (typeof(IAsyncStream).IsAssignableFrom(type) || _bound.Contains(type.IsGenericType ? type.GetGenericTypeDefinition() : type))
        {
            return type;
        }

        if (type.IsPrimitive || !seen.Add(type))
        {
            return null;
        }

        var members = type.IsDefined(typeof(GenerateSerializerAttribute), inherit: false)
            ? type.GetMembers(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
                .Where(static one => one.IsDefined(typeof(IdAttribute), inherit: false))
                .Select(static one => one switch { PropertyInfo property => property.PropertyType, FieldInfo field => field.FieldType, _ => null })
                .OfType<Type>()
            : [];
        return members.Concat(type.GenericTypeArguments).Append(type.GetElementType()).OfType<Type>().Select(one => Find(one, seen)).FirstOrDefault(static one => one is not null);
    }
}
