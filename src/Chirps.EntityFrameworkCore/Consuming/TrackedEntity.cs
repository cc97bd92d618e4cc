using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking;
using Microsoft.EntityFrameworkCore.ChangeTracking.Internal;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Chirps.EntityFrameworkCore;

/// <summary>An entity as an outer filter has left it to the handler. The handler can get the same object, and change it before it fails.</summary>
[SuppressMessage("Usage", "EF1001", Justification = "No public method attaches an object whose class has several entity types.")]
internal sealed class TrackedEntity
{
    private readonly object _entity;
    private readonly IEntityType _type;
    private readonly EntityState _state;
    private readonly RememberedFields _fields;
    private readonly (IProperty Property, object? Value)[] _values;
    private readonly IProperty[] _modified;
    private readonly string[] _modifiedLists;
    private readonly IProperty[] _temporary;
    private readonly (IProperty Property, object? Value)[] _originals;

    private TrackedEntity(EntityEntry entry)
    {
        (_entity, _type, _state, _fields) = (entry.Entity, entry.Metadata, entry.State, new RememberedFields(entry.Entity, entry.Metadata));

        // Shadow properties and temporary keys are in no field.
        _values = [.. entry.Properties.Select(static one => (one.Metadata, RememberedFields.SnapshotOf(one.Metadata, one.CurrentValue)))];
        var properties = entry.CurrentValues.Properties;
        _modified = [.. properties.Where(property => entry.Property(property).IsModified)];
        _modifiedLists = [.. entry.Members.Where(static one => one is not ComplexPropertyEntry and { Metadata: IComplexProperty, IsModified: true }).Select(static one => one.Metadata.Name)];
        _temporary = [.. properties.Where(property => entry.Property(property).IsTemporary)];
        _originals = [.. properties.Where(static property => property.IsConcurrencyToken).Union(_modified).Select(property => (property, entry.Property(property).OriginalValue))];
    }

    /// <summary>The rows that join two entities come first, or EF Core would create its own. A deleted entity precedes the one that takes its key.</summary>
    public static List<TrackedEntity> AllOf(DbContext context)
    {
        var entries = context.ChangeTracker.Entries().OrderByDescending(static entry => (entry.Metadata.HasSharedClrType, entry.State == EntityState.Deleted));
        return [.. entries.Select(static entry => new TrackedEntity(entry))];
    }

    /// <summary>Gives the objects their former values, and lets the context track only them.</summary>
    public static void Restore(List<TrackedEntity> entities, DbContext context)
    {
        context.ChangeTracker.Clear();

        // All objects first, because EF Core follows the navigations of the one that it attaches.
        entities.ForEach(static entity => entity._fields.Restore());
        entities.ForEach(entity => entity.AttachTo(context));
    }

    private void AttachTo(DbContext context)
    {
        var entry = new EntityEntry(context.GetService<IStateManager>().GetOrCreateEntry(_entity, _type));
        Array.ForEach(_values, one => entry.Property(one.Property).CurrentValue = one.Value);

        // The state Modified would write all columns.
        entry.State = _state == EntityState.Modified ? EntityState.Unchanged : _state;
        Array.ForEach(_modified, property => entry.Property(property).IsModified = true);
        Array.ForEach(_modifiedLists, name => entry.Member(name).IsModified = true);
        Array.ForEach(_temporary, property => entry.Property(property).IsTemporary = true);
        Array.ForEach(_originals, one => entry.Property(one.Property).OriginalValue = one.Value);
    }
}
