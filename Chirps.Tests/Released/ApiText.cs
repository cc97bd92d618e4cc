using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using Chirps.Tests.Architecture;

namespace Chirps.Tests.Released;

/// <summary>
/// Describes the public API of an assembly as text: each type, and below it a line for each of its features. Each line is a separate promise: additions only
/// add lines, and a breaking change removes or changes one. So an inheritable class has a line for that, and a sealed one has none.
/// </summary>
internal static class ApiText
{
    private const BindingFlags All = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static;

    /// <summary>The assemblies of all library packages.</summary>
    public static IReadOnlyList<Assembly> Assemblies { get; } = [.. Repository.Libraries.Select(static project => Assembly.Load(Path.GetFileNameWithoutExtension(project)))];

    /// <summary>The public types of an assembly, without those that Orleans generates.</summary>
    public static IEnumerable<Type> TypesOf(Assembly assembly)
        => assembly.GetTypes()
            .Where(
                type => type.IsVisible && type.Namespace?.StartsWith("Chirps", StringComparison.Ordinal) == true && type.GetCustomAttribute<System.CodeDom.Compiler.GeneratedCodeAttribute>() is null)
            .OrderBy(type => type.FullName, StringComparer.Ordinal);

    /// <summary>Returns the title of a type in the text.</summary>
    public static string Title(Type type) => $"{Kind(type)} {type.FullName}{Obsolete(type)}";

    /// <summary>Returns a line for each feature of a type, in a stable order.</summary>
    public static IEnumerable<string> Lines(Type type)
    {
        var members = type.IsEnum ? EnumLines(type) : [.. Roots(type), .. Constructors(type), .. Members(type).Select(Line)];
        return [.. Orleans(type).Select(one => $"[{one}]"), .. members.Distinct().Order(StringComparer.Ordinal)];
    }

    /// <summary>Returns the members that an implementation of an interface, or a derived class, must define.</summary>
    public static IEnumerable<string> Demands(Type type)
        => type.IsInterface || IsOpen(type) ? Members(type).Where(member => member is MethodInfo { IsAbstract: true }).Select(Line) : [];

    private static string Kind(Type type) => type switch
    {
        { IsEnum: true } => "enum",
        { IsInterface: true } => "interface",
        _ when type.IsSubclassOf(typeof(Delegate)) => "delegate",
        { IsValueType: true } => "struct",
        { IsAbstract: true, IsSealed: true } => "static class",
        { IsAbstract: true } => "abstract class",
        _ => "class",
    };

    private static IEnumerable<string> EnumLines(Type type)
        => Enum.GetNames(type)
            .Select(name => $"{name} = {Convert.ToInt64(Enum.Parse(type, name), CultureInfo.InvariantCulture)}{Obsolete(type.GetField(name)!)}")
            .Prepend($"numbers are {Name(Enum.GetUnderlyingType(type))}");

    /// <summary>Returns the base types and interfaces of a type.</summary>
    private static IEnumerable<string> Roots(Type type)
    {
        for (var parent = type.BaseType; parent is not null && parent != typeof(object) && parent != typeof(ValueType); parent = parent.BaseType)
        {
            yield return $": {Name(parent)}";
        }

        foreach (var one in type.GetInterfaces().Where(one => one.IsVisible))
        {
            yield return $": {Name(one)}";
        }

        if (IsOpen(type))
        {
            yield return "can be derived from";
        }

        if (type.GetMethod("<Clone>$", All) is not null)
        {
            yield return "record";
        }
    }

    private static IEnumerable<string> Constructors(Type type)
    {
        var required = type.GetProperties(All).Where(one => one.GetCustomAttribute<RequiredMemberAttribute>() is not null).Select(one => one.Name).Order(StringComparer.Ordinal).ToArray();
        foreach (var constructor in type.GetConstructors(BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance).Where(one => IsReachable(type, one)))
        {
            var isCopy = constructor.GetParameters() is [var only] && only.ParameterType == type;
            if (!isCopy)
            {
                yield return $"{Access(constructor)}new({Parameters(constructor)}){(required.Length > 0 ? $" with {string.Join(", ", required)}" : "")}{Obsolete(constructor)}";
            }
        }
    }

    /// <summary>Returns all members. Accessors are separate members, because one may be added later. Inherited members are included, because a member may move to a base class.</summary>
    private static IEnumerable<System.Reflection.MemberInfo> Members(Type type)
        => type.GetMembers(All | BindingFlags.FlattenHierarchy)
            .Where(member => member.DeclaringType!.IsInterface == type.IsInterface && member.DeclaringType.Assembly.GetName().Name!.StartsWith("Chirps", StringComparison.Ordinal))
            .Where(member => member switch
            {
                MethodInfo method => IsReachable(type, method) && !IsPartOfRecord(method) && !IsObjects(method),
                FieldInfo field => (field.IsPublic || (IsOpen(type) && (field.IsFamily || field.IsFamilyOrAssembly))) && !field.IsSpecialName,
                _ => false,
            });

    private static string Line(System.Reflection.MemberInfo member)
    {
        if (member is FieldInfo field)
        {
            var constant = field.IsLiteral ? $" = {Value(field.GetRawConstantValue(), field.FieldType)}" : "";
            var storage = field switch
            {
                { IsLiteral: true } => "const ",
                { IsStatic: true } => "static ",
                _ => "",
            };
            return $"{storage}{(field.IsInitOnly ? "readonly " : "")}{Name(field.FieldType)} {field.Name}{constant}{Obsolete(field)}";
        }

        var method = (MethodInfo)member;
        var owner = method.IsSpecialName ? method.DeclaringType!.GetProperties(All).FirstOrDefault(one => IsSame(one.GetMethod) || IsSame(one.SetMethod)) : null;
        var overridable = method is { IsVirtual: true, IsFinal: false } && !method.DeclaringType!.IsInterface && IsOpen(method.DeclaringType) ? "virtual " : "";
        var start = $"{Access(method)}{(method.IsStatic ? "static " : "")}{overridable}";
        var tail = $"{Orleans(owner ?? member).Aggregate("", (text, one) => $"{text} [{one}]")}{Obsolete(owner ?? member)}";
        if (owner is not null)
        {
            var index = owner.GetIndexParameters().Length > 0 ? $"[{string.Join(", ", owner.GetIndexParameters().Select(Parameter))}]" : "";
            var isInit = IsSame(owner.SetMethod) && method.ReturnParameter.GetRequiredCustomModifiers().Contains(typeof(IsExternalInit));
            var setter = isInit ? "init" : "set";
            return $"{start}{Name(owner.PropertyType)} {owner.Name}{index} {{ {(IsSame(owner.GetMethod) ? "get" : setter)}; }}{tail}";
        }

        var generic = method.IsGenericMethodDefinition ? $"<{string.Join(", ", method.GetGenericArguments().Select(Constrained))}>" : "";
        var isExtension = method.GetCustomAttribute<ExtensionAttribute>() is not null;
        return $"{start}{Name(method.ReturnType)} {method.Name}{generic}({(isExtension ? "this " : "")}{Parameters(method)}){tail}";

        // An inherited accessor is a different object than the accessor of its property.
        bool IsSame(MethodInfo? accessor) => accessor?.HasSameMetadataDefinitionAs(method) == true;
    }

    private static string Parameters(MethodBase method) => string.Join(", ", method.GetParameters().Select(Parameter));

    private static string Parameter(ParameterInfo parameter)
    {
        var way = parameter switch
        {
            { IsOut: true } => "out ",
            { IsIn: true } => "in ",
            { ParameterType.IsByRef: true } => "ref ",
            _ when parameter.GetCustomAttribute<ParamArrayAttribute>() is not null => "params ",
            _ => "",
        };
        return $"{way}{Name(parameter.ParameterType)} {parameter.Name}{(parameter.HasDefaultValue ? $" = {Value(parameter.RawDefaultValue, parameter.ParameterType)}" : "")}";
    }

    private static string Constrained(Type parameter)
    {
        var kinds = parameter.GenericParameterAttributes & GenericParameterAttributes.SpecialConstraintMask;
        string[] constraints = [.. kinds == 0 ? [] : new[] { kinds.ToString() }, .. parameter.GetGenericParameterConstraints().Select(Name)];
        return constraints.Length == 0 ? parameter.Name : $"{parameter.Name}: {string.Join(" and ", constraints)}";
    }

    private static string Value(object? value, Type type)
        => value switch
        {
            null => type.IsValueType && Nullable.GetUnderlyingType(type) is null ? "default" : "null",
            string text => $"\"{text}\"",
            _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
        };

    private static string Name(Type type) => type switch
    {
        { IsByRef: true } => Name(type.GetElementType()!),
        { IsArray: true } => $"{Name(type.GetElementType()!)}[]",
        { IsGenericParameter: true } => type.Name,
        _ when Nullable.GetUnderlyingType(type) is { } value => $"{Name(value)}?",
        { IsGenericType: true } => $"{(type.Namespace is null ? "" : type.Namespace + ".")}{type.Name.Split('`')[0]}<{string.Join(", ", type.GetGenericArguments().Select(Name))}>",
        { Namespace: "System" } => type.Name,
        _ => type.FullName ?? type.Name,
    };

    private static string Access(MethodBase method) => method.IsPublic ? "" : "protected ";

    /// <summary>
    /// Marks obsolete members: for users who treat warnings as errors, an obsolete member is a removed one. Ignores the mark that the compiler adds to constructors of types with required members.
    /// </summary>
    private static string Obsolete(System.Reflection.MemberInfo member)
        => member.GetCustomAttribute<ObsoleteAttribute>() is null || member.GetCustomAttribute<CompilerFeatureRequiredAttribute>() is not null ? "" : " is obsolete";

    /// <summary>Returns the aliases and ids with which silos of different versions identify serialized types and members.</summary>
    private static IEnumerable<string> Orleans(System.Reflection.MemberInfo member)
        => member.GetCustomAttributesData()
            .Where(one => one.AttributeType is { Namespace: "Orleans" or "Chirps.OrleansMarks", Name: "AliasAttribute" or "IdAttribute" or "GenerateSerializerAttribute" or "GrainTypeAttribute" })
            .Select(one => $"{one.AttributeType.Name.Replace("Attribute", "", StringComparison.Ordinal)}{(one.ConstructorArguments is [var only] ? $" {only.Value}" : "")}")
            .Order(StringComparer.Ordinal);

    private static bool IsOpen(Type type)
        => type is { IsClass: true, IsSealed: false }
            && type.GetConstructors(BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance).Any(one => one.IsPublic || one.IsFamily || one.IsFamilyOrAssembly);

    private static bool IsReachable(Type type, MethodBase method) => method.IsPublic || (IsOpen(type) && (method.IsFamily || method.IsFamilyOrAssembly));

    private static bool IsPartOfRecord(MethodInfo method) => method.Name is "<Clone>$" or "PrintMembers" or "get_EqualityContract";

    private static bool IsObjects(MethodInfo method) => method.GetBaseDefinition().DeclaringType == typeof(object) || method is { Name: "Equals" or "GetHashCode" or "ToString", IsVirtual: true };
}
