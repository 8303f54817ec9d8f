using Milena.Client;

namespace Milena.Operations.Topics;

/// <summary>
/// Reads and writes users' notes on topics. A note is stored as a topic setting, so it shares the topic's permissions
/// and lifetime. Brokers return it only when it is requested by name, so tools that copy or compare settings do not see
/// it.
/// </summary>
public static class TopicNotes
{
    public const string Setting = "milena.note";

    extension(AdminClient admin)
    {
        /// <returns>
        /// The notes by topic, with an empty string for no note. A topic is omitted if its settings cannot be read, or
        /// the brokers do not support notes.
        /// </returns>
        public async Task<IReadOnlyDictionary<string, string>> ReadNotesAsync(
            IEnumerable<string> topics, CancellationToken cancellation = default)
        {
            var found = await admin.DescribeConfigsAsync(
                topics.Select(ConfigResource.Topic), [Setting], cancellation: cancellation)
                .ConfigureAwait(false);
            return found.Values.Where(pair => pair.Value.ContainsKey(Setting))
                .ToDictionary(pair => pair.Key.Name, pair => pair.Value[Setting].Value ?? "");
        }

        /// <param name="note">The new note. A blank note removes the existing one.</param>
        /// <exception cref="ClientException">
        /// The note is too long, or this client may not change the topic's settings.
        /// </exception>
        public Task WriteNoteAsync(string topic, string note, CancellationToken cancellation = default)
        {
            var change = string.IsNullOrWhiteSpace(note)
                ? ConfigChange.Reset(Setting)
                : ConfigChange.Set(Setting, note.Trim());
            return admin.AlterConfigsAsync(ConfigResource.Topic(topic), [change], cancellation: cancellation);
        }
    }
}
