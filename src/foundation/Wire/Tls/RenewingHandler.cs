namespace Milena.Wire;

/// <summary>Sends HTTP requests with the certificates that the stores have at that time.</summary>
/// <param name="createHandler">Creates a handler for given certificates. It is called again when they change.</param>
internal sealed class RenewingHandler(
    CertificateStores stores, Func<LoadedCertificates, HttpMessageHandler> createHandler) : HttpMessageHandler
{
    private readonly Lock _gate = new();
    private LoadedCertificates? _certificates;
    private HttpMessageInvoker? _invoker;

    /// <inheritdoc/>
    protected override Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken) =>
        GetCurrentInvoker().SendAsync(request, cancellationToken);

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _invoker?.Dispose();
        }

        base.Dispose(disposing);
    }

    private HttpMessageInvoker GetCurrentInvoker()
    {
        lock (_gate)
        {
            var certificates = stores.Current;
            if (_invoker is null || !ReferenceEquals(certificates, _certificates))
            {
                // The old handler may have running requests, so it is not disposed. Its connections close when idle.
                _invoker = new HttpMessageInvoker(createHandler(certificates));
                _certificates = certificates;
            }

            return _invoker;
        }
    }
}
