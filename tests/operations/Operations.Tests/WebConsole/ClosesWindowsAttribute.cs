using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Playwright;
using Xunit.Sdk;

namespace Milena.Operations.Tests.WebConsole;

/// <summary>
/// Closes a test's browser windows when the test ends. An open page keeps polling the node and rendering, which slows
/// all later tests.
/// </summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class ClosesWindowsAttribute : BeforeAfterTestAttribute
{
    private static readonly ConcurrentQueue<IBrowserContext> Windows = new();

    public static void Register(IBrowserContext window) => Windows.Enqueue(window);

    // Runs on the thread pool, because xunit has few threads and this method blocks one of them.
    public override void After(MethodInfo methodUnderTest) => Task.Run(async () =>
    {
        while (Windows.TryDequeue(out var window))
        {
            await window.CloseAsync();
        }
    }).GetAwaiter().GetResult();
}
