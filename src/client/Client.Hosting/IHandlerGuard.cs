namespace Milena.Client.Hosting;

/// <summary>Middleware that must see the handler's exceptions, even if inner middleware catches them.</summary>
internal interface IHandlerGuard
{
    /// <summary>Runs directly around the handler, but only if there is inner middleware that is no guard.</summary>
    Task GuardHandlerAsync(string handlerGroup, Func<Task> handle, CancellationToken stopping);
}
