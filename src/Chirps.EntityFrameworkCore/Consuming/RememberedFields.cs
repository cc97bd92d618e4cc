using System.Collections;
using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Chirps.EntityFrameworkCore;

/// <summary>What the mapped fields of an object held at one time, with the items of its collections and the fields of its complex parts.</summary>
/// <remarks>Reading a field loads nothing lazily. <c>PropertyValues</c> has no navigations, and cannot bring back a removed part.</remarks>
internal sealed class RememberedFields
{
    private readonly List<Action> _steps = [];

    public RememberedFields(object entity, IEntityType type) => Remember(entity, type);

    public void Restore() => _steps.ForEach(static step => step());

    /// <summary>Copies a value that can be changed in place, such as a list in one column.</summary>
    public static object? SnapshotOf(IProperty property, object? value) => value is null ? null : property.GetValueComparer().Snapshot(value);

    /// <remarks>EF Core requires an <see cref="ICollection{T}"/>. Its own accessor is another method in version 10 than in 9.</remarks>
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "EF Core calls the same methods.")]
    private static void Refill(IEnumerable collection, object[] items)
    {
        if (!collection.Cast<object>().SequenceEqual(items, ReferenceEqualityComparer.Instance) && collection.GetType().GetInterface(typeof(ICollection<>).FullName!) is { } type)
        {
            type.GetMethod(nameof(ICollection<>.Clear))!.Invoke(collection, []);
            Array.ForEach(items, item => type.GetMethod(nameof(ICollection<>.Add))!.Invoke(collection, [item]));
        }
    }

    private void Remember(object owner, ITypeBase type)
    {
        foreach (var member in type.GetMembers())
        {
            if (member.FieldInfo is not { } field)
            {
                continue;
            }

            var value = member is IProperty property ? SnapshotOf(property, field.GetValue(owner)) : field.GetValue(owner);
            _steps.Add(() => field.SetValue(owner, value));
            object?[] parts = [value];
            if (member is IComplexProperty or INavigationBase && value is IEnumerable collection)
            {
                object[] items = [.. collection];
                _steps.Add(() => Refill(collection, items));
                parts = items;
            }

            // The objects behind a navigation are entities of their own.
            if (member is IComplexProperty complex)
            {
                Array.ForEach([.. parts.OfType<object>()], part => Remember(part, complex.ComplexType));
            }
        }
    }
}
