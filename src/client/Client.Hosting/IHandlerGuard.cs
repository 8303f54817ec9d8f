namespace Milena.Client.Hosting;

/// <summary>Middleware that must see the handler's exceptions, even if inner middleware catches them.</summary>
internal interface IHandlerGuard
{
    /// <summary>Runs directly around the handler. It is called only if there is inner middleware.</summary>
    Task GuardHandlerAsync(string handlerGroup, Func<Task> handle, CancellationToken stopping);
}
