using Milena.Metadata.Image;

namespace Milena.Host.Child;

/// <summary>Sends the current child a snapshot of the metadata, and then each change. Thread-safe.</summary>
internal sealed class MetadataFeed
{
    private readonly Lock _gate = new();
    private MetadataImage _image = MetadataImage.Empty;
    private Action<Func<ProcessMessage>>? _send;

    public MetadataFeed(MetadataStore metadata) => metadata.ObserveAll(SendChange);

    /// <param name="send">
    /// Queues a message without blocking. It calls the function later, so that the metadata log's thread does not
    /// encode snapshots.
    /// </param>
    public void Attach(Action<Func<ProcessMessage>> send)
    {
        lock (_gate)
        {
            _send = send;
            SendSnapshot(_image);
        }
    }

    public void Detach()
    {
        lock (_gate)
        {
            _send = null;
        }
    }

    private void SendChange(ImageChange change)
    {
        lock (_gate)
        {
            _image = change.Image;
            if (change.Records is null)
            {
                SendSnapshot(change.Image);
            }
            else if (_send is not null)
            {
                // Encode now, because the records may point into the log's buffers.
                var message = MetadataMessages.EncodeChange(change.Image, change.Records);
                _send(() => message);
            }
        }
    }

    private void SendSnapshot(MetadataImage image) => _send?.Invoke(() => MetadataMessages.EncodeSnapshot(image));
}
