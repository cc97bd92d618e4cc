using System.Collections;
using System.Reflection;

namespace Chirps.Tests.Fakes;

/// <summary>Reaches state that only months of use would show: a counter near its limit, or the size of a table.</summary>
internal static class PrivateField
{
    public static T Get<T>(object owner, string name) => (T)Find(owner, name).GetValue(owner)!;

    public static void Set(object owner, string name, object value) => Find(owner, name).SetValue(owner, value);

    public static int CountOf(object owner, string table) => Get<IEnumerable>(owner, table).Cast<object>().Count();

    private static FieldInfo Find(object owner, string name)
        => owner.GetType().GetField(name, BindingFlags.Instance | BindingFlags.NonPublic) ?? throw new MissingFieldException(owner.GetType().Name, name);
}
