using System.Linq.Expressions;
using System.Reflection;

namespace Chirps.Grains.OrleansInternals;

/// <summary>An internal method of Orleans, which another version may lack. Thread-safe.</summary>
/// <typeparam name="TDelegate">Its first parameter is the instance, unless the method is static. Further parameters of the method get their defaults.</typeparam>
internal sealed class OrleansMethod<TDelegate>(Type? type, string name)
    where TDelegate : Delegate
{
    private readonly Expression<TDelegate>? _call = type?.GetRuntimeMethods().Where(one => one.Name == name).Select(one => Bind(type!, one)).FirstOrDefault(static call => call is not null);

    /// <summary>Its name if it cannot be called; otherwise <see langword="null"/>.</summary>
    public string? Missing => _call is null ? $"{type?.Name}.{name}".TrimStart('.') : null;

    /// <exception cref="NotSupportedException">It is <see cref="Missing"/>.</exception>
    public TDelegate Call => field ??= _call?.Compile() ?? throw OrleansTypes.Unsupported("Chirps", Missing!);

    private static Expression<TDelegate>? Bind(Type type, MethodInfo method)
    {
        try
        {
            ParameterExpression[] parameters = [.. typeof(TDelegate).GetMethod(nameof(Action.Invoke))!.GetParameters().Select(static one => Expression.Parameter(one.ParameterType))];
            var (instance, given) = method.IsStatic ? (null, parameters) : (Expression.Convert(parameters[0], type), parameters[1..]);
            var arguments = method.GetParameters().Select((one, at) => at < given.Length ? Expression.Convert(given[at], one.ParameterType) : (Expression)Expression.Default(one.ParameterType));
            return method.GetParameters().Length < given.Length ? null : Expression.Lambda<TDelegate>(Expression.Call(instance, method, arguments), parameters);
        }
        catch (Exception exception) when (exception is ArgumentException or InvalidOperationException)
        {
            // It has other parameters, or another result.
            return null;
        }
    }
}
