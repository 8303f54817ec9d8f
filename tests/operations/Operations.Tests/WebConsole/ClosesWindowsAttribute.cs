using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Playwright;
using Xunit.Sdk;

namespace Milena.Operations.Tests.WebConsole;

/// <summary>
/// Closes the browser windows of a test after it. An open page goes on asking the node and drawing, which slows all
/// later tests.
/// </summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class ClosesWindowsAttribute : BeforeAfterTestAttribute
{
    private static readonly ConcurrentQueue<IBrowserContext> Windows = new();

    public static void Opened(IBrowserContext window) => Windows.Enqueue(window);

    // On the thread pool, because xunit's own threads are few, and this one is blocked.
    public override void After(MethodInfo methodUnderTest) => Task.Run(async () =>
    {
        while (Windows.TryDequeue(out var window))
        {
            await window.CloseAsync();
        }
    }).GetAwaiter().GetResult();
}
