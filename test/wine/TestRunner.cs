using System.Globalization;
using System.Reflection;
using Xunit;
using Xunit.Sdk;

namespace WineHost;

/// <summary>Runs the facts and theories of a class without fixtures, one after the other.</summary>
internal static class TestRunner
{
    private static readonly TimeSpan _timeout = TimeSpan.FromMinutes(2);

    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(Type type)
    {
        // A crash in Wine can end one thread and leave the process running.
        using var watchdog = new Timer(static _ => Environment.Exit(2), null, _timeout, Timeout.InfiniteTimeSpan);
        var (passed, failed, skipped) = (0, 0, 0);
        foreach (var method in type.GetMethods().Where(static method => method.IsDefined(typeof(FactAttribute))))
        {
            if (SkipReason(method) is { } reason)
            {
                Console.WriteLine($"skipped {method.Name}: {reason}");
                skipped++;
                continue;
            }

            foreach (var arguments in method.GetCustomAttributes<DataAttribute>().SelectMany(data => data.GetData(method)).DefaultIfEmpty([]))
            {
                try
                {
                    await RunAsync(type, method, arguments);
                    passed++;
                }
                catch (Exception exception)
                {
                    Console.WriteLine($"failed {method.Name}({string.Join(", ", arguments)}): {exception}");
                    failed++;
                }
            }
        }

        Console.WriteLine($"{passed} passed, {failed} failed, {skipped} skipped");
        return failed == 0 ? 0 : 1;
    }

    private static async Task RunAsync(Type type, MethodInfo method, object[] arguments)
    {
        // As xunit does: [InlineData(1)] fits a parameter of type ulong.
        object[] converted = [.. method.GetParameters().Zip(
            arguments,
            static (parameter, value) => parameter.ParameterType.IsPrimitive ? Convert.ChangeType(value, parameter.ParameterType, CultureInfo.InvariantCulture) : value)];
        var tests = Activator.CreateInstance(type);
        using var disposable = tests as IDisposable;
        var lifetime = tests as IAsyncLifetime;
        await (lifetime?.InitializeAsync() ?? Task.CompletedTask);
        try
        {
            await (method.Invoke(tests, BindingFlags.DoNotWrapExceptions, binder: null, converted, culture: null) as Task ?? Task.CompletedTask);
        }
        finally
        {
            await (lifetime?.DisposeAsync() ?? Task.CompletedTask);
        }
    }

    /// <summary>Attributes such as <c>[NeedsLinux]</c> have their reason in the property <c>Missing</c>.</summary>
    private static string? SkipReason(MethodInfo method) => method.GetCustomAttributes().Concat(method.DeclaringType!.GetCustomAttributes())
        .Select(static attribute => attribute is FactAttribute fact ? fact.Skip : attribute.GetType().GetProperty("Missing")?.GetValue(attribute) as string)
        .FirstOrDefault(static reason => reason is not null);
}
