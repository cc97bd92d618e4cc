using System.ComponentModel;
using System.Reflection;
using Chirps.Tests.Released;

namespace Chirps.Tests.Architecture;

/// <summary>Released types stay public for good, so <c>[EditorBrowsable(Never)]</c> keeps those that users do not need out of their way.</summary>
public sealed class IntelliSenseTests
{
    private static readonly string[] _lowerLayers = ["Chirps.Engine", "Chirps.Quic", "Chirps.Iggy.Core", "Chirps.Iggy"];

    /// <summary>The types of those layers that the manual offers, or that their methods throw.</summary>
    private static readonly string[] _documented =
    [
        "IDurableChannels", "IggyBackendFactory", "ChannelException", "IggyClient", "IggyException", "EmbeddedIggyServer", "UserHeaders", "UserHeadersBuilder",
        "QuicTransport", "QuicUnavailableException", "TlsMaterialException", "DevelopmentCertificates",
    ];

    [Fact]
    public void Types_of_the_lower_layers_are_hidden_unless_a_documented_API_needs_them()
    {
        var visible = ApiText.Assemblies.SelectMany(ApiText.TypesOf).Where(static type => !type.IsNested && !IsHidden(type)).ToHashSet();
        var open = new Stack<Type>(visible.Where(static type => !_lowerLayers.Contains(type.Assembly.GetName().Name) || _documented.Contains(type.Name)));

        while (open.TryPop(out var needed))
        {
            if (visible.Remove(needed))
            {
                needed.GetMembers().Where(static member => !IsHidden(member)).SelectMany(SignatureOf).SelectMany(PartsOf).ToList().ForEach(open.Push);
            }
        }

        Assert.True(visible.Count == 0, $"Hide these types: {string.Join(' ', visible)}");
    }

    private static bool IsHidden(System.Reflection.MemberInfo member) => member.GetCustomAttribute<EditorBrowsableAttribute>()?.State == EditorBrowsableState.Never;

    private static IEnumerable<Type> SignatureOf(System.Reflection.MemberInfo member) => member switch
    {
        MethodInfo method => [method.ReturnType, .. method.GetParameters().Select(static one => one.ParameterType)],
        ConstructorInfo constructor => constructor.GetParameters().Select(static one => one.ParameterType),
        FieldInfo field => [field.FieldType],
        _ => [],
    };

    private static IEnumerable<Type> PartsOf(Type type) => type.GetElementType() is { } element ? PartsOf(element) : [type, .. type.GenericTypeArguments.SelectMany(PartsOf)];
}
