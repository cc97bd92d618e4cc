using System.Reflection;

namespace Chirps.Grains.OrleansInternals;

/// <summary>Finds the proxy classes that Orleans generates for grain interfaces. Orleans' own lookup is internal, so the class is taken from an existing reference.</summary>
internal static class OrleansProxies
{
    /// <summary>Returns the constructor of a reference's class. It takes a <see cref="GrainReferenceShared"/> and the key of the grain.</summary>
    /// <exception cref="NotSupportedException">The class has no such constructor.</exception>
    public static ConstructorInvoker ConstructorOf(GrainReference example)
        => example.GetType().GetConstructor(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic, [typeof(GrainReferenceShared), typeof(IdSpan)]) is { } constructor
            ? ConstructorInvoker.Create(constructor)
            : throw new NotSupportedException($"Chirps does not support this version of Orleans: {example.GetType()} lacks the expected constructor.");
}
