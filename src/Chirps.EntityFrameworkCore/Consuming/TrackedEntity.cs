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
    private readonly List<IProperty> _modified = [];
    private readonly List<(IProperty Property, object? Original)> _tokens = [];

    private TrackedEntity(EntityEntry entry)
    {
        (_entity, _type, _state, _values) = (entry.Entity, entry.Metadata, entry.State, entry.CurrentValues.Clone());
        foreach (var property in _values.Properties.Select(entry.Property))
        {
            var metadata = property.Metadata;
            if (_values[metadata] is { } value)
            {
                // A list can be changed in place, and a temporary key must be generated again.
                _values[metadata] = property.IsTemporary ? metadata.Sentinel : metadata.GetValueComparer().Snapshot(value);
            }

            if (property.IsModified)
            {
                _modified.Add(metadata);
            }

            if (metadata.IsConcurrencyToken)
            {
                _tokens.Add((metadata, property.OriginalValue));
            }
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
        _modified.ForEach(property => entry.Property(property).IsModified = true);
        _tokens.ForEach(token => entry.Property(token.Property).OriginalValue = token.Original);
    }
}
