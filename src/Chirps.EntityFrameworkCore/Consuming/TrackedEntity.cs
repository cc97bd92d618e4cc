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
    private readonly PropertyValues _values;
    private readonly IProperty[] _modified;
    private readonly IProperty[] _temporary;
    private readonly (IProperty Property, object? Original)[] _tokens;

    private TrackedEntity(EntityEntry entry)
    {
        (_entity, _type, _state, _values) = (entry.Entity, entry.Metadata, entry.State, entry.CurrentValues.Clone());
        var properties = _values.Properties;
        _modified = [.. properties.Where(property => entry.Property(property).IsModified)];
        _temporary = [.. properties.Where(property => entry.Property(property).IsTemporary)];
        _tokens = [.. properties.Where(static property => property.IsConcurrencyToken).Select(token => (token, entry.Property(token).OriginalValue))];

        // A list can be changed in place.
        foreach (var property in properties.Where(property => _values[property] is not null))
        {
            _values[property] = property.GetValueComparer().Snapshot(_values[property]);
        }
    }

    /// <summary>The rows that join two entities come first, or EF Core would create its own.</summary>
    public static List<TrackedEntity> AllOf(DbContext context)
        => [.. context.ChangeTracker.Entries().OrderByDescending(static entry => entry.Metadata.HasSharedClrType).Select(static entry => new TrackedEntity(entry))];

    /// <summary>Gives the object its former values, and tracks it again in a context that was cleared.</summary>
    public void RestoreIn(DbContext context)
    {
        var entry = new EntityEntry(context.GetService<IStateManager>().GetOrCreateEntry(_entity, _type));
        entry.CurrentValues.SetValues(_values);

        // The state Modified would write all columns.
        entry.State = _state == EntityState.Modified ? EntityState.Unchanged : _state;
        Array.ForEach(_modified, property => entry.Property(property).IsModified = true);
        Array.ForEach(_temporary, property => entry.Property(property).IsTemporary = true);
        Array.ForEach(_tokens, token => entry.Property(token.Property).OriginalValue = token.Original);
    }
}
